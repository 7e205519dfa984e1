package socket

import (
	"net"
	"testing"
)

func TestErrorsOfThisSystemAreRecognized(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = ln.Close() }()
	if _, err := net.Listen("tcp", ln.Addr().String()); !InUse(err) || Refused(err) || Reset(err) {
		t.Errorf("second listener: %v", err)
	}

	client, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = client.Close() }()
	// The client's own port is taken, so no other test can listen there.
	if _, err := net.Dial("tcp", client.LocalAddr().String()); !Refused(err) || InUse(err) || Reset(err) {
		t.Errorf("connection to a port without a listener: %v", err)
	}

	server, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	_ = server.Close()
	for err == nil { // the peer responds to the first write with a reset
		_, err = client.Write([]byte("x"))
	}
	if !Reset(err) || Refused(err) || InUse(err) {
		t.Errorf("write after a reset: %v", err)
	}
}
