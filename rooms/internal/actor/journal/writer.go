package journal

// Writer holds the entries that a room has not passed to its host yet.
//
// A journal saves each change before anybody sees it. An input that leaves the room as it is, such as a cursor that the
// handler only relays, is no change, and needs no write of its own: its output leaves at once, and its entry waits for the
// write that precedes its ack. If a crash comes first, its client sends it again. Such an input is called relayed.
type Writer struct {
	// Trace, if set, is called before each entry and tick takes effect.
	Trace func(Entry)

	entries [][]byte
	buf     []byte // backing array of entries

	urgent       bool // there is an entry besides inputs, or an input that must not be handled again
	relayed      int  // the first entries, which have changed nothing
	relayedBytes int  // their size
}

// Add appends an entry.
func (w *Writer) Add(e *Entry) {
	if w.buf == nil { // enough for most steps
		w.buf, w.entries = make([]byte, 0, 512), make([][]byte, 0, 4)
	}
	from := len(w.buf)
	w.buf = e.Append(w.buf)
	w.entries = append(w.entries, w.buf[from:len(w.buf):len(w.buf)])
}

// Len returns the number of entries.
func (w *Writer) Len() int { return len(w.entries) }

// Take removes and returns the entries.
func (w *Writer) Take() [][]byte {
	entries := w.entries
	*w = Writer{Trace: w.Trace}
	return entries
}

// MustStore makes the entries need a write, even if they change nothing.
func (w *Writer) MustStore() { w.urgent = true }

// MayRelay reports whether the entries need no write if they have changed nothing.
func (w *Writer) MayRelay() bool { return !w.urgent }

// Relayed returns the number of entries that Relay has covered.
func (w *Writer) Relayed() int { return w.relayed }

// Relay notes that all entries are inputs that have changed nothing. The store needs only their numbers.
func (w *Writer) Relay() error {
	inputs := w.entries[w.relayed:]
	w.entries, w.buf = w.entries[:w.relayed], w.buf[:w.relayedBytes]
	for _, input := range inputs { // each is overwritten only after it has been read, by an entry that is no longer
		e, err := Decode(0, input)
		if err != nil {
			return err
		}
		e.Kind, e.Data = Skip, nil
		w.Add(&e)
	}
	w.relayed, w.relayedBytes = len(w.entries), len(w.buf)
	return nil
}
