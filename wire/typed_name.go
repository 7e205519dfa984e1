package wire

import "strings"

// CheckTypedName is like CheckName, but allows spaces, because only the server knows whether the name is a room code.
func CheckTypedName(s string) error {
	if CheckName(strings.ReplaceAll(s, " ", "-")) == nil {
		return nil
	}
	return CheckName(s)
}

// ErrWrongRoomCode is the response to a join in a kind with codes, if no room has that name.
var ErrWrongRoomCode = Refuse(CodeNoRoom, "no room has this code")
