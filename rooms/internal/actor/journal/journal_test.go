package journal

import "testing"

func TestRelayedInputsKeepOnlyTheirNumbers(t *testing.T) {
	var w Writer
	w.Add(&Entry{Kind: Input, Member: 1, Input: 7, Data: []byte("cursor")})
	if err := w.Relay(); err != nil || w.Relayed() != 1 || !w.MayRelay() {
		t.Fatalf("%d relayed, error %v", w.Relayed(), err)
	}
	w.Add(&Entry{Kind: Hold, Flag: true, Data: []byte("optional")})
	w.MustStore()
	got, err := DecodeAll(w.Take(), 10)
	if err != nil || len(got) != 2 || w.Len() != 0 || !w.MayRelay() {
		t.Fatalf("took %v, error %v", got, err)
	}
	if e := got[0]; e.Kind != Skip || e.Input != 7 || len(e.Data) > 0 || e.Number != 11 {
		t.Errorf("the input is stored as %+v", e)
	}
	if e := got[1]; e.Kind != Hold || !e.Flag || string(e.Data) != "optional" {
		t.Errorf("the optional entry is stored as %+v", e)
	}
}
