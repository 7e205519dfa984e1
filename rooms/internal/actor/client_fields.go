package actor

// FieldChecker is an optional interface of Calls, which keeps the data of outdated
// clients from the handler.
type FieldChecker interface {
	// CheckFields returns a route.Error, and the name of the route's type, to reject
	// an input, a request, a join or a command.
	CheckFields(h Handler, data []byte) (typ string, err error)
}

// checkFields returns the error with which a client's data is rejected, or nil. The
// result depends on more than the build, so call it before the event is
// journaled: a replay must not decide again. m is nil for a command.
func (r *Room) checkFields(h Handler, m *member, data []byte) error {
	s, ok := r.cfg.Calls.(FieldChecker)
	if !ok || r.journal.replaying {
		return nil
	}
	typ, err := s.CheckFields(h, data)
	if err == nil {
		return nil
	}
	if m != nil {
		r.serving(m)
	}
	return r.returned(h, typ, err)
}
