package reason

// Programs read the texts in this file, possibly from a process of another release. To reword one, add its previous
// wording to formerWordings.

// A room sends these with wire.CodeRefused in place of a handler's error that is not a refusal. Bots count them as
// errors of the game.
const (
	TextInputFailed   = "the room rejected the input"
	TextRequestFailed = "the room rejected the request"
)

// These are part of the errors with which a limit rejects a player. limpet load names the limit.
const (
	TextAddressConnections = "too many connections from this address"
	TextAddressHandshakes  = "too many handshakes from this address"
	TextAddressShare       = "the server is nearly full, and too many of its players are on your network"
	TextNotAccepting       = "gateway is not accepting connections"
	TextShortOfResources   = "short of memory or file descriptors"
	TextGatewayRooms       = "gateway has reached its room limit"
	TextJoinsInFlight      = "too many joins in flight"
	TextJoinRate           = "too many players are joining"
	TextRoomsStarting      = "too many rooms are starting on this host"
	TextServerFull         = "the server is full"
	TextHostQueueFull      = "the queue to the room's host is full"
	TextHostFull           = "host is full"
	TextHostsFull          = "the hosts are full"
)

// TextNoPlace is the prefix of the error for a drain whose rooms do not fit on other hosts.
const TextNoPlace = "the rooms don't fit elsewhere"

// These are log messages that limpet dev shows, hides or explains.
const (
	LogRoomDoesNotLoad     = "room does not load"
	LogRoomFailed          = "room failed"
	LogHandshakeRejected   = "handshake rejected"
	LogHostLost            = "host lost: looking up its rooms"
	LogMigrationFailed     = "migration failed: room continues here"
	LogMigrationNotLoaded  = "failed to load migrating room"
	LogAdoptionFailed      = "failed to adopt a room of the previous process"
	LogAdopted             = "adopted the rooms of the previous process"
	LogLeaseExpired        = "lease expired: rooms pause until their claims are revalidated"
	LogRoomUnreachable     = "room unreachable: sending its members to other gateways"
	LogInboundLinkRejected = "inbound link rejected"
	LogOutboundLinkFailed  = "outbound link handshake failed"
	TextPeerClosed         = "the peer closed the connection" // part of a logged error
)

// These are log messages of rooms that the fuzzer in roomtest acts on.
const (
	LogLabelsCut       = "labels were cut to their limits"
	LogMessageNotSent  = "message not sent"
	LogMessageFailed   = "message failed"
	LogResponseNotSent = "deferred response cannot be sent"
	LogTransferFailed  = "transfer failed"
)

// TextTooLargeToShow stands for a room's state in what an operator looks at.
const TextTooLargeToShow = "the state is too large to show: use limpet data export"
