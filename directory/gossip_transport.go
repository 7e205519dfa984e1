package directory

import (
	"bytes"
	"cmp"
	"errors"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/socket"
)

// gossipTransport carries gossip over UDP and TCP on one port. Memberlist's own transport allocates 64 KiB for each
// 100-byte packet, which alone keeps an idle process's garbage collector busy.
type gossipTransport struct {
	udp     *net.UDPConn
	tcp     net.Listener
	log     zerolog.Logger
	packets chan *memberlist.Packet
	streams chan net.Conn
	done    chan struct{}
	close   func() error // idempotent
	readers sync.WaitGroup
}

var _ memberlist.NodeAwareTransport = (*gossipTransport)(nil)

const (
	gossipBuffer = 2 << 20               // size of the kernel's receive buffer
	portTries    = 10                    // attempts to find a port that is free for both protocols
	afterError   = 50 * time.Millisecond // delay after an error such as running out of file descriptors
)

// listenForGossip binds a port, or any free port if it is 0, and reads until Shutdown.
func listenForGossip(ip string, port int, log zerolog.Logger) (*gossipTransport, error) {
	t := &gossipTransport{log: log, packets: make(chan *memberlist.Packet), streams: make(chan net.Conn), done: make(chan struct{})}
	err := t.bind(ip, port)
	for try := 1; port == 0 && try < portTries && socket.InUse(err); try++ {
		err = t.bind(ip, port)
	}
	if err != nil {
		return nil, err
	}
	_ = t.udp.SetReadBuffer(gossipBuffer) // a smaller buffer drops more of a burst, which gossip tolerates
	t.close = sync.OnceValue(func() error {
		close(t.done)
		return errors.Join(t.tcp.Close(), t.udp.Close())
	})
	t.readers.Go(t.readPackets)
	t.readers.Go(t.acceptStreams)
	return t, nil
}

func (t *gossipTransport) bind(ip string, port int) (err error) {
	if t.tcp, err = net.Listen("tcp", net.JoinHostPort(ip, strconv.Itoa(port))); err != nil {
		return err
	}
	if t.udp, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(t.bound().AddrPort())); err != nil {
		t.tcp.Close()
	}
	return err
}

func (t *gossipTransport) bound() *net.TCPAddr { return t.tcp.Addr().(*net.TCPAddr) }

func (t *gossipTransport) readPackets() {
	buf := make([]byte, 64<<10)
	for {
		n, from, err := t.udp.ReadFrom(buf)
		if err != nil && !t.outlives(err) {
			return
		}
		if n <= 0 { // memberlist assumes that a packet is not empty
			continue
		}
		select {
		case t.packets <- &memberlist.Packet{Buf: bytes.Clone(buf[:n]), From: from, Timestamp: time.Now()}:
		case <-t.done:
		}
	}
}

func (t *gossipTransport) acceptStreams() {
	for {
		conn, err := t.tcp.Accept()
		if err != nil {
			if t.outlives(err) {
				continue
			}
			return
		}
		select {
		case t.streams <- conn:
		case <-t.done:
			conn.Close()
		}
	}
}

// outlives pauses after a socket error, and reports whether to continue reading.
func (t *gossipTransport) outlives(err error) bool {
	select {
	case <-t.done:
		return false
	case <-time.After(afterError):
		t.log.Warn().Err(err).Msg("gossip socket error")
		return true
	}
}

// FinalAdvertiseAddr and the following methods implement memberlist.Transport.
func (t *gossipTransport) FinalAdvertiseAddr(given string, port int) (net.IP, int, error) {
	ip := t.bound().IP
	if given != "" {
		ip = net.ParseIP(given)
	} else if ip.IsUnspecified() {
		return nil, 0, errors.New("gossip on a wildcard address requires an advertised address")
	}
	if v4 := ip.To4(); v4 != nil {
		ip = v4
	}
	return ip, cmp.Or(port, t.bound().Port), nil
}

func (t *gossipTransport) PacketCh() <-chan *memberlist.Packet { return t.packets }

func (t *gossipTransport) StreamCh() <-chan net.Conn { return t.streams }

func (t *gossipTransport) WriteTo(packet []byte, addr string) (time.Time, error) {
	to, err := net.ResolveUDPAddr("udp", addr)
	if err == nil {
		_, err = t.udp.WriteToUDP(packet, to)
	}
	return time.Now(), err
}

func (t *gossipTransport) WriteToAddress(packet []byte, to memberlist.Address) (time.Time, error) {
	return t.WriteTo(packet, to.Addr)
}

func (t *gossipTransport) DialTimeout(addr string, within time.Duration) (net.Conn, error) {
	return net.DialTimeout("tcp", addr, within)
}

func (t *gossipTransport) DialAddressTimeout(to memberlist.Address, within time.Duration) (net.Conn, error) {
	return t.DialTimeout(to.Addr, within)
}

func (t *gossipTransport) Shutdown() error {
	defer t.readers.Wait()
	return t.close()
}
