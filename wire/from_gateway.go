package wire

// Append encodes the frame onto b.
func (f Welcome) Append(b []byte) []byte {
	b = append(b, byte(TypeWelcome), f.Minor)
	b = be.AppendUint32(b, f.Heartbeat)
	b = be.AppendUint32(b, f.InputLimit)
	b = AppendStr8(b, f.Gateway)
	b = be.AppendUint32(be.AppendUint32(b, f.FrameRate), f.ByteRate)
	b = AppendStr8(AppendStr8(b, f.User), f.Guest)
	return append(b, f.Supported)
}

// DecodeWelcome decodes a message of TypeWelcome.
func DecodeWelcome(msg []byte) (Welcome, error) {
	r := body(msg)
	f := Welcome{Minor: r.U8("minor"), Heartbeat: r.U32("heartbeat"), InputLimit: r.U32("input limit")}
	f.Gateway = r.Str8("gateway", 255)
	f.FrameRate, f.ByteRate = r.U32("frame rate"), r.U32("byte rate")
	f.User, f.Guest = r.Str8("user", MaxUserLen), r.Str8("guest", 255)
	f.Supported = r.U8("supported")
	return done(f, &r, "welcome")
}

// Append encodes a onto b, without Shares: see AppendShares.
func (a Attach) Append(b []byte) []byte {
	b = AppendStr8(append(b, byte(a.How)), a.Host)
	b = be.AppendUint64(b, uint64(a.Epoch))
	b = be.AppendUint64(b, uint64(a.Incarnation))
	b = be.AppendUint64(b, uint64(a.Seq))
	b = be.AppendUint64(b, a.Count)
	b = be.AppendUint64(b, uint64(a.Applied))
	b = be.AppendUint64(b, uint64(a.Durable))
	b = be.AppendUint64(b, uint64(a.From))
	return be.AppendUint64(b, uint64(a.To))
}

// ReadAttach reads an Attach from r, without Shares: see ReadShares.
func ReadAttach(r *Reader) Attach {
	return Attach{
		How:         How(r.U8("how")),
		Host:        r.Str8("host", 255),
		Epoch:       Epoch(r.U64("epoch")),
		Incarnation: Incarnation(r.U64("incarnation")),
		Seq:         Seq(r.U64("seq")),
		Count:       r.U64("count"),
		Applied:     Input(r.U64("applied")),
		Durable:     Input(r.U64("durable")),
		From:        Seq(r.U64("from")),
		To:          Seq(r.U64("to")),
	}
}

// AppendShares encodes Shares onto b as the last field of a frame. It appends nothing if Shares is false.
func (a Attach) AppendShares(b []byte) []byte {
	if !a.Shares {
		return b
	}
	return append(b, 1)
}

// ReadShares reads Attach.Shares from the end of a frame. It returns false if the field is absent.
func ReadShares(r *Reader) bool { return r.Len() > 0 && r.U8("shares") == 1 }

// Append encodes the frame onto b.
func (f Joined) Append(b []byte) []byte {
	b = append(b, byte(TypeJoined))
	b = be.AppendUint32(b, f.Ref)
	b = be.AppendUint32(b, uint32(f.Handle))
	b = AppendStr8(b, f.Kind)
	b = AppendStr8(b, f.Name)
	b = be.AppendUint64(b, uint64(f.Member))
	b = f.Attach.Append(b)
	return f.Attach.AppendShares(AppendBytes16(b, f.Token))
}

// DecodeJoined decodes a message of TypeJoined.
func DecodeJoined(msg []byte) (Joined, error) {
	r := body(msg)
	f := Joined{Ref: r.U32("ref"), Handle: Handle(r.U32("handle"))}
	f.Kind = r.Str8("kind", MaxKindLen)
	f.Name = r.Str8("name", MaxRoomNameLen)
	f.Member = MemberID(r.U64("member"))
	f.Attach = ReadAttach(&r)
	f.Token = r.Bytes16("token", MaxToken)
	f.Shares = ReadShares(&r)
	return done(f, &r, "joined")
}

// Append encodes the frame onto b.
func (f Attached) Append(b []byte) []byte {
	b = be.AppendUint32(append(b, byte(TypeAttached)), uint32(f.Handle))
	b = f.Attach.Append(b)
	return f.Attach.AppendShares(AppendBytes16(b, f.Token))
}

// DecodeAttached decodes a message of TypeAttached.
func DecodeAttached(msg []byte) (Attached, error) {
	r := body(msg)
	f := Attached{Handle: Handle(r.U32("handle"))}
	f.Attach = ReadAttach(&r)
	f.Token = r.Bytes16("token", MaxToken)
	f.Shares = ReadShares(&r)
	return done(f, &r, "attached")
}

// Message is a payload from a room. It is reliable (TypeMessage, with Seq), latest (TypeLatest, with Key) or ephemeral
// (TypeEphemeral).
type Message struct {
	Type    Type
	Handle  Handle
	Seq     Seq
	Key     uint32
	Payload []byte
}

// Append encodes the frame onto b.
func (f Message) Append(b []byte) []byte {
	b = be.AppendUint32(append(b, byte(f.Type)), uint32(f.Handle))
	switch f.Type {
	case TypeMessage:
		b = be.AppendUint64(b, uint64(f.Seq))
	case TypeLatest:
		b = be.AppendUint32(b, f.Key)
	}
	return append(b, f.Payload...)
}

// DecodeMessage decodes a message of TypeMessage, TypeLatest or TypeEphemeral.
func DecodeMessage(msg []byte) (Message, error) {
	r := body(msg)
	f := Message{Type: TypeOf(msg), Handle: Handle(r.U32("handle"))}
	switch f.Type {
	case TypeMessage:
		f.Seq = Seq(r.U64("seq"))
	case TypeLatest:
		f.Key = r.U32("key")
	}
	f.Payload = r.Rest("payload", MaxPayload)
	return done(f, &r, "message")
}

// Append encodes the frame onto b.
func (f Ack) Append(b []byte) []byte {
	b = be.AppendUint32(append(b, byte(TypeAck)), uint32(f.Handle))
	b = be.AppendUint64(b, uint64(f.Applied))
	b = be.AppendUint64(b, uint64(f.Durable))
	return be.AppendUint64(b, f.Count)
}

// DecodeAck decodes a message of TypeAck.
func DecodeAck(msg []byte) (Ack, error) {
	r := body(msg)
	f := Ack{Handle: Handle(r.U32("handle"))}
	f.Applied = Input(r.U64("applied"))
	f.Durable = Input(r.U64("durable"))
	f.Count = r.U64("count")
	return done(f, &r, "ack")
}

// Expect asks the client to resend its inputs, starting at Next.
type Expect struct {
	Handle Handle
	Next   Input
}

// Append encodes the frame onto b.
func (f Expect) Append(b []byte) []byte {
	b = be.AppendUint32(append(b, byte(TypeExpect)), uint32(f.Handle))
	return be.AppendUint64(b, uint64(f.Next))
}

// DecodeExpect decodes a message of TypeExpect.
func DecodeExpect(msg []byte) (Expect, error) {
	r := body(msg)
	f := Expect{Handle: Handle(r.U32("handle")), Next: Input(r.U64("next"))}
	return done(f, &r, "expect")
}

// Waiting reports that a room is being located or restored or, with CodeBusy, that the client reads too slowly to
// receive its messages. ForMS is how long this has lasted, in milliseconds. The frame is repeated about once per
// second.
type Waiting struct {
	Handle Handle
	Code   Code
	ForMS  uint32
}

// Append encodes the frame onto b.
func (f Waiting) Append(b []byte) []byte {
	b = be.AppendUint32(append(b, byte(TypeWaiting)), uint32(f.Handle))
	b = be.AppendUint16(b, uint16(f.Code))
	return be.AppendUint32(b, f.ForMS)
}

// DecodeWaiting decodes a message of TypeWaiting.
func DecodeWaiting(msg []byte) (Waiting, error) {
	r := body(msg)
	f := Waiting{Handle: Handle(r.U32("handle")), Code: Code(r.U16("code")), ForMS: r.U32("for")}
	return done(f, &r, "waiting")
}

// Failed reports that input N was skipped permanently, because the room's code failed on it.
type Failed struct {
	Handle Handle
	N      Input
	Code   Code
	Text   string
}

// Append encodes the frame onto b.
func (f Failed) Append(b []byte) []byte {
	b = be.AppendUint32(append(b, byte(TypeFailed)), uint32(f.Handle))
	b = be.AppendUint64(b, uint64(f.N))
	b = be.AppendUint16(b, uint16(f.Code))
	return AppendStr16(b, Clip(f.Text, MaxReasonLen))
}

// DecodeFailed decodes a message of TypeFailed.
func DecodeFailed(msg []byte) (Failed, error) {
	r := body(msg)
	f := Failed{Handle: Handle(r.U32("handle")), N: Input(r.U64("n")), Code: Code(r.U16("code"))}
	f.Text = r.Str16("text", MaxReasonLen)
	return done(f, &r, "failed")
}

// Answer is the response to request N. If Code is CodeNone, Payload is the room's response. Otherwise it is an error
// text.
type Answer struct {
	Handle  Handle
	N       Input
	Code    Code
	Payload []byte
}

// Append encodes the frame onto b.
func (f Answer) Append(b []byte) []byte {
	b = be.AppendUint32(append(b, byte(TypeAnswer)), uint32(f.Handle))
	b = be.AppendUint64(b, uint64(f.N))
	return append(be.AppendUint16(b, uint16(f.Code)), f.Payload...)
}

// DecodeAnswer decodes a message of TypeAnswer.
func DecodeAnswer(msg []byte) (Answer, error) {
	r := body(msg)
	f := Answer{Handle: Handle(r.U32("handle")), N: Input(r.U64("n")), Code: Code(r.U16("code"))}
	f.Payload = r.Rest("payload", MaxPayload)
	return done(f, &r, "answer")
}

// Led reports that the member was transferred to another room, where the client resumes with Token. It either responds
// to the resume Ref or ends the membership Handle; the other field is 0.
type Led struct {
	Ref        uint32
	Handle     Handle
	Kind, Name string
	Token      []byte
}

// Append encodes the frame onto b.
func (f Led) Append(b []byte) []byte {
	b = be.AppendUint32(append(b, byte(TypeLed)), f.Ref)
	b = be.AppendUint32(b, uint32(f.Handle))
	return AppendBytes16(AppendStr8(AppendStr8(b, f.Kind), f.Name), f.Token)
}

// DecodeLed decodes a message of TypeLed.
func DecodeLed(msg []byte) (Led, error) {
	r := body(msg)
	f := Led{Ref: r.U32("ref"), Handle: Handle(r.U32("handle"))}
	f.Kind, f.Name = r.Str8("kind", MaxKindLen), r.Str8("name", MaxRoomNameLen)
	f.Token = r.Bytes16("token", MaxToken)
	return done(f, &r, "led")
}

// Skipped confirms a Skip.
type Skipped Skip

// Append encodes the frame onto b.
func (f Skipped) Append(b []byte) []byte {
	at := len(b)
	b = Skip(f).Append(b)
	b[at] = byte(TypeSkipped)
	return b
}

// DecodeSkipped decodes a message of TypeSkipped.
func DecodeSkipped(msg []byte) (Skipped, error) {
	f, err := DecodeSkip(msg)
	return Skipped(f), err
}

// Store reports whether inputs are becoming durable. Running is false during a store outage, while Ack.Durable does not
// advance.
type Store struct {
	Handle  Handle
	Running bool
}

// Append encodes the frame onto b.
func (f Store) Append(b []byte) []byte {
	return append(be.AppendUint32(append(b, byte(TypeStore)), uint32(f.Handle)), bit(f.Running))
}

// DecodeStore decodes a message of TypeStore.
func DecodeStore(msg []byte) (Store, error) {
	r := body(msg)
	f := Store{Handle: Handle(r.U32("handle")), Running: r.U8("running") != 0}
	return done(f, &r, "store")
}

// Left ends a membership.
type Left struct {
	Handle Handle
	Code   Code
	Text   string
}

// Append encodes the frame onto b.
func (f Left) Append(b []byte) []byte {
	b = be.AppendUint32(append(b, byte(TypeLeft)), uint32(f.Handle))
	b = be.AppendUint16(b, uint16(f.Code))
	return AppendStr16(b, Clip(f.Text, MaxReasonLen))
}

// DecodeLeft decodes a message of TypeLeft.
func DecodeLeft(msg []byte) (Left, error) {
	r := body(msg)
	f := Left{Handle: Handle(r.U32("handle")), Code: Code(r.U16("code"))}
	f.Text = r.Str16("text", MaxReasonLen)
	return done(f, &r, "left")
}

// Append encodes the frame onto b.
func (f ErrorFrame) Append(b []byte) []byte {
	b = be.AppendUint32(append(b, byte(TypeError)), f.Ref)
	b = be.AppendUint32(b, uint32(f.Handle))
	b = be.AppendUint16(b, uint16(f.Code))
	b = be.AppendUint32(b, f.RetryMS)
	return AppendStr16(b, Clip(f.Text, MaxReasonLen))
}

// DecodeError decodes a message of TypeError.
func DecodeError(msg []byte) (ErrorFrame, error) {
	r := body(msg)
	f := ErrorFrame{Ref: r.U32("ref"), Handle: Handle(r.U32("handle"))}
	f.Code = Code(r.U16("code"))
	f.RetryMS = r.U32("retry")
	f.Text = r.Str16("text", MaxReasonLen)
	return done(f, &r, "error")
}

// GoAway asks the client to connect to another gateway, after AfterMS milliseconds plus a random delay of up to
// SpreadMS milliseconds.
type GoAway struct {
	AfterMS, SpreadMS uint32
}

// Append encodes the frame onto b.
func (f GoAway) Append(b []byte) []byte {
	b = be.AppendUint32(append(b, byte(TypeGoAway)), f.AfterMS)
	return be.AppendUint32(b, f.SpreadMS)
}

// DecodeGoAway decodes a message of TypeGoAway.
func DecodeGoAway(msg []byte) (GoAway, error) {
	r := body(msg)
	f := GoAway{AfterMS: r.U32("after"), SpreadMS: r.U32("spread")}
	return done(f, &r, "go away")
}

// Notice is an operator's announcement to the players in a room or, if Handle is 0, to all players.
type Notice struct {
	Handle Handle
	Text   string
}

// Append encodes the frame onto b. It truncates the text to MaxNoticeLen bytes.
func (f Notice) Append(b []byte) []byte {
	b = be.AppendUint32(append(b, byte(TypeNotice)), uint32(f.Handle))
	return AppendStr16(b, Clip(f.Text, MaxNoticeLen))
}

// DecodeNotice decodes a message of TypeNotice.
func DecodeNotice(msg []byte) (Notice, error) {
	r := body(msg)
	f := Notice{Handle: Handle(r.U32("handle")), Text: r.Str16("text", MaxNoticeLen)}
	return done(f, &r, "notice")
}
