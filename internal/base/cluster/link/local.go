package link

import (
	"encoding/binary"
	"fmt"
	"net"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/socket"
	"github.com/limpet-games/limpet/wire"
)

// A link between two processes on one machine starts like any other, so addresses, refused connections, keys and
// certificates mean the same. Its handshake then moves it to shared memory, which needs neither TCP nor TLS:
//
//  1. The dialer listens on a Unix socket with a random name. Its hello has an offer with that name and its PID.
//  2. The acceptor connects there, if the kernel confirms that the listener is that process, and passes the memory.
//     Its hello then has an offer with its own PID.
//  3. The dialer accepts the connection that the kernel attributes to that process, and sends one byte: 1 if it has.
//
// All three messages travel over TLS, and no secret passes through the Unix socket, so a third process has nothing to
// relay. The last message also proves that the dialer was alive, and so still had its PID, after step 2. If a step
// fails, the link stays on TCP.

// offer describes one end of a local link:
//
//	str8 path | str8 scope | u32 pid | u32 uid | str8 listener
type offer struct {
	// path has both addresses of the TCP connection. If the ends disagree, a proxy or NAT lies between them, which the
	// link must not bypass.
	path     string
	process  socket.Process
	listener string // empty from the acceptor
}

func (o offer) made() bool { return o.path != "" }

// meets reports whether two offers come from the ends of one connection, and from processes that may share memory.
func (o offer) meets(other offer) bool {
	return o.made() && o.path == other.path && o.process.Scope == other.process.Scope
}

func (o offer) append(b []byte) []byte {
	if !o.made() {
		return b
	}
	b = wire.AppendStr8(wire.AppendStr8(b, o.path), o.process.Scope)
	b = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(b, o.process.PID), o.process.UID)
	return wire.AppendStr8(b, o.listener)
}

func readOffer(r *wire.Reader) offer {
	return offer{
		path:     r.Str8("path", 255),
		process:  socket.Process{Scope: r.Str8("scope", 255), PID: r.U32("pid"), UID: r.U32("uid")},
		listener: r.Str8("listener", 255),
	}
}

// ownOffer returns this process's offer, which is empty unless conn is a TCP connection within this machine.
func (m *Mesh) ownOffer(conn net.Conn, dialed bool) offer {
	if _, ok := conn.(*net.TCPConn); !ok || !m.cfg.Local {
		return offer{}
	}
	from, ok := conn.LocalAddr().(*net.TCPAddr)
	to, ok2 := conn.RemoteAddr().(*net.TCPAddr)
	if !ok || !ok2 {
		return offer{}
	}
	if !dialed {
		from, to = to, from
	}
	self, err := socket.Self()
	if err != nil || !to.IP.IsLoopback() && !to.IP.Equal(from.IP) {
		return offer{}
	}
	return offer{path: from.String() + " " + to.String(), process: self}
}

// offerLocal is step 1. The listener is nil if the link cannot be local.
func (m *Mesh) offerLocal(conn net.Conn) (offer, *socket.LocalListener) {
	o := m.ownOffer(conn, true)
	if !o.made() {
		return o, nil
	}
	ln, err := socket.ListenLocal()
	if err != nil {
		m.staysOnTCP(conn, err)
		return offer{}, nil
	}
	o.listener = ln.Name()
	return o, ln
}

// answerLocal starts step 2. The connection is nil if the link cannot be local.
func (m *Mesh) answerLocal(conn net.Conn, h *handshake) (offer, net.Conn) {
	o := m.ownOffer(conn, false)
	if !o.meets(h.offer) {
		return offer{}, nil
	}
	local, err := socket.DialLocal(h.offer.listener, h.offer.process)
	if err != nil {
		m.staysOnTCP(conn, err)
		return offer{}, nil
	}
	return o, local
}

// awaitLocal sends the acceptor's hello, and follows the dialer's decision.
func (m *Mesh) awaitLocal(h *handshake, ours offer, local net.Conn) error {
	var decision []byte
	err := send(h.conn, m.hello(ours))
	if err == nil {
		decision, err = receive(h.conn)
	}
	if err != nil || len(decision) == 0 || decision[0] != 1 {
		_ = local.Close()
		return err
	}
	h.moveTo(local)
	return nil
}

// confirmLocal is step 3.
func (m *Mesh) confirmLocal(h *handshake, ln *socket.LocalListener) error {
	// The connection is already waiting. The deadline leaves time to fall back if it is not.
	local, err := ln.Accept(h.offer.process, time.Now().Add(m.cfg.DialTimeout/4))
	if err != nil {
		m.staysOnTCP(h.conn, err)
		return send(h.conn, []byte{0})
	}
	if err := send(h.conn, []byte{1}); err != nil {
		_ = local.Close()
		return fmt.Errorf("confirm local link: %w", err)
	}
	h.moveTo(local)
	return nil
}

// moveTo replaces the TCP connection, on which nothing is left to read.
func (h *handshake) moveTo(local net.Conn) {
	_ = h.socket.Close()
	h.socket = &batchConn{spillConn: spillConn{Conn: local}, most: h.socket.most}
	h.conn, h.local = h.socket, true
}

func (m *Mesh) staysOnTCP(conn net.Conn, cause error) {
	m.up.Info().AnErr("cause", cause).Stringer("address", conn.RemoteAddr()).Msg("link on this machine stays on TCP")
}
