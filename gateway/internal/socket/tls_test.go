package socket

import (
	"io"
	"net"
	"sync"
	"testing"
)

// The HTTP server closes a connection from one goroutine while another writes its response.
func TestConcurrentFlushesSendEachByteOnce(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = ln.Close() }()
	socket, err := net.DialTCP("tcp", nil, ln.Addr().(*net.TCPAddr))
	if err != nil {
		t.Fatal(err)
	}
	client, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = client.Close() }()

	const rounds = 1000
	c, records := &tlsConn{TCPConn: socket, cipher: new(cipherConn)}, make([]byte, maxCipher)
	flush := func() {
		if err := c.flush(); err != nil {
			t.Error(err)
		}
	}
	go func() {
		defer func() { _ = socket.Close() }()
		for range rounds {
			if _, err := c.cipher.Write(records); err != nil {
				t.Error(err)
			}
			var both sync.WaitGroup
			both.Go(flush)
			both.Go(flush)
			both.Wait()
		}
	}()
	if n, err := io.Copy(io.Discard, client); err != nil || n != rounds*maxCipher {
		t.Errorf("the client has received %d bytes, want %d: %v", n, rounds*maxCipher, err)
	}
}
