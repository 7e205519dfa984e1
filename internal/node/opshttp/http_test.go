package opshttp

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/test/support/localnet"
)

// postHead opens a connection and sends the head of a request that is to be its last.
func postHead(t *testing.T, addr, path, token, headers string) net.Conn {
	t.Helper()
	c, err := localnet.Dialer(t)(t.Context(), addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	if _, err := fmt.Fprintf(c, "POST %s HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nAuthorization: Bearer %s\r\n%s\r\n\r\n",
		path, token, headers); err != nil {
		t.Fatal(err)
	}
	return c
}

func statusOf(t *testing.T, c net.Conn) int {
	t.Helper()
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	return resp.StatusCode
}

// A client that sends all of its request before it reads, as Python's urllib does, learns why it was refused.
func TestRefusalsReachClientsThatStillSend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		addr := serveOps(t, Flags{TokenFile: tokenFile(t, testToken)}, nil)
		for _, c := range []struct {
			token  string
			status int
		}{{testToken, http.StatusRequestEntityTooLarge}, {"not-one-of-the-tokens", http.StatusUnauthorized}} {
			body := make([]byte, maxUnread) // more than the connection buffers
			conn := postHead(t, addr, "/v1/move", c.token, fmt.Sprint("Content-Length: ", len(body)))
			if _, err := conn.Write(body); err != nil {
				t.Fatalf("before the answer %d: %v", c.status, err)
			}
			if got := statusOf(t, conn); got != c.status {
				t.Errorf("status %d, want %d", got, c.status)
			}

			conn = postHead(t, addr, "/v1/move", c.token, fmt.Sprint("Expect: 100-continue\r\nContent-Length: ", len(body)))
			_ = conn.SetDeadline(time.Now().Add(10 * time.Second)) // less than the server would wait for the body
			if got := statusOf(t, conn); got != c.status {
				t.Errorf("a client that asks before it sends: status %d, want %d", got, c.status)
			}
		}
	})
}

// A client that was told to continue learns that its body of unknown length is too big.
func TestRefusalReachesClientThatContinues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		addr := serveOps(t, Flags{TokenFile: tokenFile(t, testToken)}, nil)
		conn := postHead(t, addr, "/v1/move", testToken, "Expect: 100-continue\r\nTransfer-Encoding: chunked")
		if got := statusOf(t, conn); got != http.StatusContinue {
			t.Fatalf("status %d, want 100", got)
		}
		if _, err := fmt.Fprintf(conn, "%x\r\n%s\r\n0\r\n\r\n", maxUnread, make([]byte, maxUnread)); err != nil {
			t.Fatalf("before the answer: %v", err)
		}
		if got := statusOf(t, conn); got != http.StatusRequestEntityTooLarge {
			t.Errorf("status %d, want 413", got)
		}
	})
}

func TestBodiesOfUnknownLengthAreBounded(t *testing.T) {
	for body, want := range map[string]error{"1234": nil, "12345": ErrBodyTooBig} {
		r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body))
		r.ContentLength = -1
		if got, err := ReadBody(r, 4); !errors.Is(err, want) || err == nil && string(got) != body {
			t.Errorf("%s: %q, %v", body, got, err)
		}
	}
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) { return len(p), nil }

func TestRefusedBodiesAreNotReadForever(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const length = 16 * maxUnread
		conn := postHead(t, serveOps(t, Flags{Addr: "127.0.0.1:0"}, nil), "/v1/move", "", fmt.Sprint("Content-Length: ", length))
		if n, err := io.CopyN(conn, zeros{}, length); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the connection is still open after %d bytes: %v", n, err)
		}
	})
}
