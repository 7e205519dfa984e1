package wire

import "fmt"

// TypeOf returns a message's type byte, or 0 for an empty message.
func TypeOf(msg []byte) Type {
	if len(msg) == 0 {
		return 0
	}
	return Type(msg[0])
}

// body returns a Reader for the fields after the type byte.
func body(msg []byte) Reader {
	if len(msg) == 0 {
		return NewReader(nil)
	}
	return NewReader(msg[1:])
}

// done returns f, or the Reader's error prefixed with the frame's name.
func done[F any](f F, r *Reader, name string) (F, error) {
	if err := r.Err(); err != nil {
		var zero F
		return zero, fmt.Errorf("%s frame: %w", name, err)
	}
	return f, nil
}

// Append encodes the frame onto b.
func (f Hello) Append(b []byte) []byte {
	b = append(b, byte(TypeHello), f.Minor)
	b = append(b, f.Instance[:]...)
	b = AppendBytes16(b, f.Token)
	if b = AppendStr8(b, f.Agent); f.Guest == "" {
		return b
	}
	return AppendStr8(b, f.Guest)
}

// DecodeHello decodes a message of TypeHello.
func DecodeHello(msg []byte) (Hello, error) {
	r := body(msg)
	f := Hello{Minor: r.U8("minor")}
	copy(f.Instance[:], r.take(len(f.Instance), "instance"))
	f.Token = r.Bytes16("token", MaxToken)
	f.Agent = r.Str8("agent", 255)
	if r.Len() > 0 {
		f.Guest = r.Str8("guest", 255)
	}
	return done(f, &r, "hello")
}

// Append encodes the frame onto b.
func (f Join) Append(b []byte) []byte {
	b = append(b, byte(TypeJoin))
	b = be.AppendUint32(b, f.Ref)
	b = append(b, byte(f.Mode))
	b = AppendStr8(b, f.Kind)
	b = AppendStr8(b, f.Name)
	return f.JoinKey.Append(AppendBytes16(b, f.Data))
}

// DecodeJoin decodes a message of TypeJoin. The name must be empty with ModeAny, and may be with ModeCreate; see
// [Settings].
func DecodeJoin(msg []byte) (Join, error) {
	r := body(msg)
	f := Join{Ref: r.U32("ref"), Mode: Mode(r.U8("mode"))}
	f.Kind = r.Str8("kind", MaxKindLen)
	f.Name = r.Str8("name", MaxRoomNameLen)
	f.Data = r.joinData()
	f.JoinKey = r.joinKey()
	if r.err == nil {
		r.Fail(f.check())
	}
	return done(f, &r, "join")
}

// joinData reads the data of a join. Oversized data fails with CodeTooBig.
func (r *Reader) joinData() []byte {
	n := int(r.U16("data"))
	if r.err == nil && n > MaxJoinData {
		r.Fail(Refuse(CodeTooBig, fmt.Sprintf("join data of %d bytes: want at most %d", n, MaxJoinData)))
	}
	return r.take(n, "data")
}

func (f Join) check() error {
	if f.Mode > ModeSpectate {
		return fmt.Errorf("mode %d: want 0 to %d", f.Mode, ModeSpectate)
	}
	if err := CheckKind(f.Kind); err != nil {
		return err
	}
	if f.HasSettings() {
		return nil
	}
	if f.Mode != ModeAny {
		return CheckTypedName(f.Name)
	}
	if f.Name != "" {
		return fmt.Errorf("name %q: must be empty when joining any room", f.Name)
	}
	return nil
}

// Append encodes the frame onto b.
func (f Resume) Append(b []byte) []byte {
	b = append(b, byte(TypeResume))
	b = be.AppendUint32(b, f.Ref)
	b = AppendBytes16(b, f.Token)
	b = be.AppendUint64(b, uint64(f.At.Epoch))
	b = be.AppendUint64(b, uint64(f.At.Seq))
	return f.State.Append(AppendBytes16(b, f.Data))
}

// DecodeResume decodes a message of TypeResume.
func DecodeResume(msg []byte) (Resume, error) {
	r := body(msg)
	f := Resume{Ref: r.U32("ref"), Token: r.Bytes16("token", MaxToken)}
	f.At = Position{Epoch: Epoch(r.U64("epoch")), Seq: Seq(r.U64("seq"))}
	f.Data = r.joinData()
	f.State = ReadStatePosition(&r)
	return done(f, &r, "resume")
}

// Append encodes the frame onto b.
func (f InputFrame) Append(b []byte) []byte {
	b = append(b, byte(TypeInput))
	b = be.AppendUint32(b, uint32(f.Handle))
	b = be.AppendUint64(b, uint64(f.N))
	return append(b, f.Payload...)
}

// DecodeInput decodes a message of TypeInput.
func DecodeInput(msg []byte) (InputFrame, error) {
	r := body(msg)
	f := InputFrame{Handle: Handle(r.U32("handle")), N: Input(r.U64("n"))}
	f.Payload = r.Rest("payload", MaxInput)
	if r.err == nil && f.N == 0 {
		r.Fail(fmt.Errorf("n 0: inputs are numbered from 1"))
	}
	return done(f, &r, "input")
}

// Append encodes the frame onto b.
func (f Request) Append(b []byte) []byte {
	b = append(b, byte(TypeRequest))
	b = be.AppendUint32(b, uint32(f.Handle))
	b = be.AppendUint64(b, uint64(f.N))
	b = be.AppendUint64(b, uint64(f.Answered))
	return append(b, f.Payload...)
}

// DecodeRequest decodes a message of TypeRequest.
func DecodeRequest(msg []byte) (Request, error) {
	r := body(msg)
	f := Request{Handle: Handle(r.U32("handle")), N: Input(r.U64("n")), Answered: Input(r.U64("answered"))}
	f.Payload = r.Rest("payload", MaxInput)
	if r.err == nil && f.N <= f.Answered {
		r.Fail(fmt.Errorf("n %d, answered %d: want 0 <= answered < n", f.N, f.Answered))
	}
	return done(f, &r, "request")
}

// Append encodes the frame onto b.
func (f Skip) Append(b []byte) []byte {
	b = append(b, byte(TypeSkip))
	b = be.AppendUint32(b, uint32(f.Handle))
	b = be.AppendUint64(b, uint64(f.From))
	return be.AppendUint64(b, uint64(f.To))
}

// DecodeSkip decodes a message of TypeSkip.
func DecodeSkip(msg []byte) (Skip, error) {
	r := body(msg)
	f := Skip{Handle: Handle(r.U32("handle")), From: Input(r.U64("from")), To: Input(r.U64("to"))}
	if r.err == nil && (f.From == 0 || f.To < f.From) {
		r.Fail(fmt.Errorf("skip of %d to %d: want 1 <= from <= to", f.From, f.To))
	}
	return done(f, &r, "skip")
}

// Append encodes the frame onto b.
func (f Leave) Append(b []byte) []byte {
	b = append(b, byte(TypeLeave))
	b = be.AppendUint32(b, uint32(f.Handle))
	b = be.AppendUint64(b, uint64(f.N))
	if f.GivesUp {
		b = append(b, 1)
	}
	return b
}

// DecodeLeave decodes a message of TypeLeave.
func DecodeLeave(msg []byte) (Leave, error) {
	r := body(msg)
	f := Leave{Handle: Handle(r.U32("handle")), N: Input(r.U64("n"))}
	f.GivesUp = r.Len() > 0 && r.U8("gives up") == 1
	if r.err == nil && f.N == 0 {
		r.Fail(fmt.Errorf("n 0: inputs are numbered from 1"))
	}
	return done(f, &r, "leave")
}

// AppendPing appends a ping (TypePing), or a pong (TypePong) that repeats the ping's echo.
func AppendPing(b []byte, t Type, echo uint64) []byte {
	return be.AppendUint64(append(b, byte(t)), echo)
}

// DecodePing decodes a message of TypePing or TypePong.
func DecodePing(msg []byte) (echo uint64, err error) {
	r := body(msg)
	return done(r.U64("echo"), &r, "ping")
}
