package reason

import (
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// subjectMark stands for the variable part of a text.
const subjectMark = "*"

// A form is the wire code and the text of an error.
type form struct {
	code wire.Code
	text string
}

// forms are the errors of the codes that [RefuseFor] knows.
var forms = map[Code]form{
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
