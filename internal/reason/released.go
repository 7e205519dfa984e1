package reason

import (
	"fmt"
	"strings"

	"github.com/limpet-games/limpet/wire"
	"github.com/limpet-games/limpet/wire/peer"
)

// subjectMark stands for the variable part of a text.
const subjectMark = "*"

// A form is how an error looks to a node that knows no codes.
type form struct {
	code wire.Code
	text string
}

// releasedForms are the errors that nodes and commands up to 0.10.0 send without a code, and recognize by their text.
// They must not change while 0.10.0 may run in the same cluster. No error matches two of them.
var releasedForms = map[Code]form{
	NoSuchCall:    {wire.CodeBadRequest, "no call of kind * here"},
	NoSuchCommand: {wire.CodeBadRequest, "unknown request *"},
	AnswerDropped: {wire.CodeBusy, "the answer does not fit the link"},
	NotAHost:      {wire.CodeBadRequest, "*: this node is no room host"},
	AskAHost:      {wire.CodeBadRequest, askAHost},
	UnknownField:  {wire.CodeBadRequest, "request: json: unknown field *"},
	NotBanned:     {wire.CodeBadRequest, "* is not banned"},
	NoticeKeyUsed: {wire.CodeBadRequest, "the key was used for another notice"},
	NoState:       {wire.CodeBadRequest, "rooms of this kind have no state"},
	ConfirmResume: {wire.CodeBusy, peer.ConfirmResume},
	SameClient:    {wire.CodeReplaced, peer.ReplacedByItself},
	RoomClosed:    {wire.CodeNoRoom, "the room has closed"},
}

const askAHost = "gateways cannot rotate secrets: send the request to a room host"

func (f form) matches(text string) bool {
	before, after, hasSubject := strings.Cut(f.text, subjectMark)
	if !hasSubject {
		return text == before
	}
	rest, ok := strings.CutPrefix(text, before)
	return ok && strings.HasSuffix(rest, after)
}

// Infer returns the code of an error from a node up to 0.10.0, or None. text is the result of wire.Error's Error method.
// Call it only where a response is decoded.
func Infer(text string) Code {
	name, text, _ := strings.Cut(text, ": ")
	for c, f := range releasedForms {
		if name == f.code.String() && f.matches(Reword(text)) {
			return c
		}
	}
	return None
}

// formerWordings has pairs of a text of 0.7.0 or 0.8.0 and its current wording. limpet dev runs games that are built
// with those releases, and limpet load tests them.
var formerWordings = strings.NewReplacer(
	"takes no connections now", TextNotAccepting,
	"short of memory or descriptors", TextShortOfResources,
	"has as many rooms as it may", TextGatewayRooms,
	"too many joins at once", TextJoinsInFlight,
	"many players come at once", TextJoinRate,
	"starts as many rooms as it may", TextRoomsStarting,
	"a gateway does not change secrets: ask a room host", askAHost,

	"handshake refused", LogHandshakeRejected,
	"room not moved: it goes on here", LogMigrationFailed,
	"host lost: finding its rooms again", LogHostLost,
	"room does not go on from shared memory: it is taken from the store", LogAdoptionFailed,
	"can't take up a room of the previous process", LogAdoptionFailed,
	"took up the rooms of the previous process", LogAdopted,
	"lease has ended, holding all rooms until claims are checked", LogLeaseExpired,
	"room can't be reached: its members are sent elsewhere", LogRoomUnreachable,
	"link refused", LogInboundLinkRejected,
	"link not made", LogOutboundLinkFailed,
)

// Reword replaces the wordings of earlier releases in text, so that it can be compared with this package's constants.
func Reword(text string) string { return formerWordings.Replace(text) }

// RestartsOnlyHosts reports whether err is the response of 0.7.0 to a restart of the named node. That release looks up
// the name only among hosts.
func RestartsOnlyHosts(err error, name string) bool {
	return err != nil && strings.Contains(err.Error(), fmt.Sprintf("no host %q", name))
}

// LacksDescribe reports whether a program's standard error says that it has no describe command, like the gateway of
// 0.7.0.
func LacksDescribe(stderr string) bool {
	return strings.Contains(stderr, `unexpected argument "describe"`)
}
