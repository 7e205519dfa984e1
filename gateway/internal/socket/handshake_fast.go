package socket

import (
	"bytes"
	"crypto/sha1"
	"encoding/base64"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/gorilla/websocket"

	"github.com/limpet-games/limpet/wire"
)

// handshaker parses and answers WebSocket handshakes on a loop. It handles only the plain form that clients send, at a
// fraction of the cost of net/http and the upgrader, and FuzzHandshake compares it with them.
type handshaker struct {
	buf      [4 << 10]byte // for the first bytes of a connection
	scratch  []byte
	request  http.Request
	header   http.Header
	values   []string // of header
	response []byte
}

// parse returns the handshake request in head, which is valid until the next call. It returns nil if head holds
// anything else, or if the HTTP server might reject the request; the server then decides. Both must agree on every
// request that parse returns.
func (h *handshaker) parse(head []byte) *http.Request {
	if len(head) == len(h.buf) || !bytes.HasPrefix(head, []byte("GET /")) || !oneHead(head) {
		return nil
	}
	h.scratch = append(h.scratch[:0], head...)
	if !canonicalizeNames(h.scratch) {
		return nil
	}
	line, fields, _ := strings.Cut(string(h.scratch), "\r\n")
	target, proto, _ := strings.Cut(line[len("GET "):], " ")
	if proto != "HTTP/1.1" {
		return nil
	}
	at, err := url.ParseRequestURI(target)
	host, ok := h.readFields(fields)
	if err != nil || !ok || host == "" || !consistsOf(host, ".-:[]") {
		return nil
	}
	h.request = http.Request{
		Method: http.MethodGet, URL: at, RequestURI: target, Proto: proto, ProtoMajor: 1, ProtoMinor: 1,
		Host: host, Header: h.header, Body: http.NoBody,
	}
	if !websocket.IsWebSocketUpgrade(&h.request) {
		return nil
	}
	return &h.request
}

// canonicalizeNames rewrites the header names in a valid head as http.CanonicalHeaderKey would. It returns false if a
// line does not start with a plain name and a colon.
func canonicalizeNames(head []byte) bool {
	for {
		if head = head[bytes.IndexByte(head, '\n')+1:]; head[0] == '\r' {
			return true
		}
		if head[0] == ':' {
			return false
		}
		for i := 0; head[i] != ':'; i++ {
			switch c, first := head[i], i == 0 || head[i-1] == '-'; {
			case first && 'a' <= c && c <= 'z', !first && 'A' <= c && c <= 'Z':
				head[i] ^= 'a' - 'A'
			case !plain(rune(c), "-_"):
				return false
			}
		}
	}
}

// readFields fills h.header from lines with canonical names, and returns the Host header. It returns false if a field
// needs the HTTP server.
func (h *handshaker) readFields(fields string) (host string, ok bool) {
	if h.header == nil {
		h.header = http.Header{}
	}
	clear(h.header)
	clear(h.values)
	h.values = h.values[:0]
	hosts := 0
	for line := range strings.SplitSeq(strings.TrimSuffix(fields, "\r\n\r\n"), "\r\n") {
		name, value, _ := strings.Cut(line, ":")
		value = strings.Trim(value, " ")
		switch {
		case name == "Host":
			host, hosts = value, hosts+1
		case name == "Expect", name == "Transfer-Encoding", name == "Content-Length" && (value != "0" || h.header[name] != nil),
			name == "Connection" && strings.ContainsAny(value, "sS"): // it may be "close"
			return "", false
		default:
			h.add(name, value)
		}
	}
	if h.header.Get("Pragma") == "no-cache" && h.header["Cache-Control"] == nil { // as net/http does
		h.add("Cache-Control", "no-cache")
	}
	return host, hosts == 1
}

func (h *handshaker) add(name, value string) {
	if earlier := h.header[name]; earlier != nil {
		h.header[name] = append(earlier, value)
		return
	}
	h.values = append(h.values, value)
	n := len(h.values)
	h.header[name] = h.values[n-1 : n : n]
}

// oneHead reports whether head consists of lines of printable ASCII, of which only the last is empty.
func oneHead(head []byte) bool {
	line := 0
	for i := 0; i < len(head); i++ {
		switch c := head[i]; {
		case c == '\r':
			if i+1 == len(head) || head[i+1] != '\n' {
				return false
			}
			if line == 0 {
				return i+2 == len(head)
			}
			line = 0
			i++
		case c < ' ' || c > '~':
			return false
		default:
			line++
		}
	}
	return false
}

// consistsOf reports whether s has nothing but letters, digits and the given others.
func consistsOf(s, others string) bool {
	return !strings.ContainsFunc(s, func(c rune) bool { return !plain(c, others) })
}

func plain(c rune, others string) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || strings.ContainsRune(others, c)
}

var errHandshakeKey = errors.New("handshake key is not 16 bytes in base64")

// respond returns the response to a handshake that has passed CheckHandshake (RFC 6455, section 4.2.2). It is valid
// until the next call.
func (h *handshaker) respond(r *http.Request) (_ []byte, err error) {
	h.scratch = append(h.scratch[:0], r.Header.Get("Sec-Websocket-Key")...)
	if h.response, err = base64.StdEncoding.AppendDecode(h.response[:0], h.scratch); err != nil || len(h.response) != 16 {
		return nil, errHandshakeKey
	}
	h.scratch = append(h.scratch, "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"...)
	accept := sha1.Sum(h.scratch)
	b := append(h.response[:0], "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: "...)
	b = base64.StdEncoding.AppendEncode(b, accept[:])
	h.response = append(b, "\r\nSec-WebSocket-Protocol: "+wire.Subprotocol+"\r\n\r\n"...)
	return h.response, nil
}
