package link

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/sys/socket"
	"github.com/limpet-games/limpet/wire"
)

// If the process has an identity, the handshake starts with mutual TLS 1.3, so that later traffic cannot be read,
// modified, replayed or reflected. Two messages follow, each with a u16 length prefix:
//
//	dialer:   "LIMPETLINK" | u8 version | str8 cluster | str8 node | optional offer
//	acceptor: the same
//
// The node must match the certificate. The acceptor closes the connection without a response if the peer fails a check.
// An offer moves the link to shared memory (local.go).
const (
	magic    = "LIMPETLINK"
	version  = 2
	maxHello = 1024 // concurrent inbound handshakes; further connections are closed
)

type hello struct {
	cluster, node string
	offer         offer
}

func (m *Mesh) hello(o offer) []byte {
	b := append([]byte(magic), version)
	b = wire.AppendStr8(b, m.cfg.Cluster)
	return o.append(wire.AppendStr8(b, m.cfg.Self))
}

func readHello(p []byte) (hello, error) {
	r := wire.NewReader(p)
	if got := r.Fixed("magic", len(magic)); string(got) != magic {
		return hello{}, errors.New("peer does not speak the link protocol")
	}
	if v := r.U8("version"); v != version {
		return hello{}, fmt.Errorf("peer uses link version %d, this build uses %d", v, version)
	}
	o := hello{cluster: r.Str8("cluster", 255), node: r.Str8("node", 255)}
	if r.Len() > 0 {
		o.offer = readOffer(&r)
	}
	return o, r.Err()
}

// checkHello verifies a peer's hello against its certificate.
func (m *Mesh) checkHello(o hello, proved certs.Name) error {
	if o.cluster != m.cfg.Cluster {
		return fmt.Errorf("peer %q belongs to cluster %q, this process to %q", o.node, o.cluster, m.cfg.Cluster)
	}
	if o.node == "" {
		return errors.New("peer has no name")
	}
	if name, _, _ := strings.Cut(o.node, "#"); m.cfg.Identity != nil && !proved.Covers(name) {
		return fmt.Errorf("peer identifies as %q, but its certificate names %s", o.node, proved)
	}
	return nil
}

// handshakeOut performs the handshake on an outbound connection.
func (m *Mesh) handshakeOut(conn net.Conn) (*handshake, error) {
	defer deadline(conn, m.cfg.DialTimeout)()
	h := m.newHandshake(conn)
	if m.cfg.Identity != nil {
		cfg, err := m.cfg.Identity.Client()
		if err != nil {
			return nil, err
		}
		if err := h.secure(tls.Client(h.conn, cfg)); err != nil {
			return nil, fmt.Errorf("%s: %w", whyNoTLS(err), err)
		}
	}
	ours, ln := m.offerLocal(conn)
	if ln != nil {
		defer ln.Close()
	}
	if err := send(h.conn, m.hello(ours)); err != nil {
		return nil, err
	}
	answer, err := receive(h.conn)
	if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
		return nil, fmt.Errorf("%s: %w", peerIsHung, err)
	} else if err != nil {
		return nil, fmt.Errorf("peer closed the link during the handshake (do cluster, key and CA match?): %w", err)
	}
	if err := m.acceptHello(h, answer); err != nil {
		return nil, err
	}
	if ln != nil && h.offer.made() {
		return h, m.confirmLocal(h, ln)
	}
	return h, nil
}

// whyNoTLS explains an error of an outbound TLS handshake to operators.
func whyNoTLS(err error) string {
	var timeout net.Error
	switch {
	case errors.As(err, &timeout) && timeout.Timeout():
		return peerIsHung
	case errors.Is(err, io.EOF), socket.Reset(err):
		return reason.TextPeerClosed + ": it is shutting down, has crashed, has too many links, or has no --cluster-key-file"
	}
	return "the peer belongs to another cluster, or has another key or CA"
}

const peerIsHung = "the peer accepted the connection but does not respond: it is hung or overloaded"

// handshakeIn performs the handshake on an inbound connection.
func (m *Mesh) handshakeIn(conn net.Conn) (*handshake, error) {
	defer deadline(conn, m.cfg.DialTimeout)()
	h := m.newHandshake(conn)
	if m.cfg.Identity != nil {
		cfg, err := m.cfg.Identity.Server()
		if err != nil {
			return nil, err
		}
		if err := h.secure(tls.Server(h.conn, cfg)); err != nil {
			return nil, err
		}
	}
	p, err := receive(h.conn)
	if err != nil {
		return nil, err
	}
	if err := m.acceptHello(h, p); err != nil {
		return nil, err
	}
	if ours, local := m.answerLocal(conn, h); local != nil {
		return h, m.awaitLocal(h, ours, local)
	}
	return h, send(h.conn, m.hello(offer{}))
}

// handshake is a connection during its handshake, with the peer's verified and announced names.
type handshake struct {
	conn   net.Conn // over TLS if the process has an identity
	socket *batchConn
	proved certs.Name
	peer   string // NAME#BOOT
	offer  offer  // the peer's
	local  bool   // conn is local, without TLS
}

func (m *Mesh) newHandshake(conn net.Conn) *handshake {
	c := &batchConn{spillConn: spillConn{Conn: socket.Direct(conn)}, most: m.batchBytes}
	return &handshake{conn: c, socket: c}
}

func (h *handshake) secure(c *tls.Conn) (err error) {
	if err := c.Handshake(); err != nil { // limited by the connection's deadline
		return err
	}
	h.conn = c
	h.proved, err = certs.Peer(c)
	return err
}

// acceptHello decodes and checks the peer's message.
func (m *Mesh) acceptHello(h *handshake, p []byte) error {
	o, err := readHello(p)
	if err == nil {
		err = m.checkHello(o, h.proved)
	}
	h.peer, h.offer = o.node, o.offer
	return err
}

func deadline(conn net.Conn, d time.Duration) (clear func()) {
	conn.SetDeadline(time.Now().Add(d))
	return func() { conn.SetDeadline(time.Time{}) }
}

func send(w io.Writer, p []byte) error {
	_, err := w.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(p))), p...))
	return err
}

func receive(r io.Reader) ([]byte, error) {
	var n [2]byte
	if _, err := io.ReadFull(r, n[:]); err != nil {
		return nil, err
	}
	size := int(binary.BigEndian.Uint16(n[:]))
	if size > maxHello {
		return nil, fmt.Errorf("handshake message of %d bytes: want at most %d", size, maxHello)
	}
	p := make([]byte, size)
	_, err := io.ReadFull(r, p)
	return p, err
}
