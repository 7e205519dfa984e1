package peer

import "github.com/limpet-games/limpet/wire"

// SpectatorBit is set in the member ID of a spectator. That puts the ID out of the range of members. Clients get the ID without the bit.
const SpectatorBit = wire.MaxMemberID + 1

// IsSpectator reports whether id is a valid ID of a spectator.
func IsSpectator(id wire.MemberID) bool { return id > SpectatorBit && id < 2*SpectatorBit }
