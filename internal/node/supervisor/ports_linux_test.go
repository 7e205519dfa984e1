package supervisor

import "testing"

// Two servers that start together must not both choose a port on which neither listens yet.
func TestFreePortsStayReserved(t *testing.T) {
	addr, err := new(Ports).Free()
	if err != nil || reserve(addr) {
		t.Errorf("%s can be chosen again (%v)", addr, err)
	}
}

func TestPortOfAnEarlierRunIsKeptUnlessAnotherProcessHasReservedIt(t *testing.T) {
	addr, err := new(Ports).Free()
	if err != nil || !new(Ports).Reserve(addr) {
		t.Fatalf("%s is not kept (%v)", addr, err)
	}
	reserved.Delete(addr) // its socket now stands for that of another process
	if new(Ports).Reserve(addr) {
		t.Errorf("%s is kept", addr)
	}
}
