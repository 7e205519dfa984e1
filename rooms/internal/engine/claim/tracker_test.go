package claim

import "testing"

func TestFenceLeavesAHeldClaimToTheLoop(t *testing.T) {
	var c Tracker
	if !c.Fence("k/a") || c.State() != Held {
		t.Errorf("a held claim is %v after a fence", c.State())
	}
	c.On("k/a", Lost)
	if c.Fence("k/a") || c.State() != Contested {
		t.Errorf("a claim that is being replaced is %v after a fence", c.State())
	}
}

func TestCheckComparesTheStateWithTheRequests(t *testing.T) {
	var c Tracker
	c.On("k/a", Close)
	if c.Check(true) == nil {
		t.Error("a close needs no request")
	}
	c.Requested()
	if c.Check(true) != nil || c.Check(false) == nil {
		t.Errorf("in a closed room: %v; in an open one: %v", c.Check(true), c.Check(false))
	}
	c.Responded()
	c.On("k/a", Granted)
	if c.Check(true) == nil {
		t.Error("an instance may go on with a spent claim")
	}
}

func TestImpossibleEventPanics(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("a response without a request is accepted")
		}
	}()
	new(Tracker).On("k/a", Granted)
}
