package redisstore

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"
)

// pushConn is a connection that receives the push messages of RESP3 as they arrive, and in order with its replies. go-redis
// reads them only while a command runs, so they would pile up in the server's memory.
type pushConn struct {
	conn    net.Conn
	replies chan any
	done    chan struct{} // closed when err is set
	err     error
}

// errorReply is an error that the server has sent.
type errorReply string

func (e errorReply) Error() string { return string(e) }

// pushMessage is a message that is not a reply.
type pushMessage []any

// confirmsSubscription reports whether the message takes the place of the reply to SUBSCRIBE.
func (m pushMessage) confirmsSubscription() bool { return len(m) > 0 && m[0] == "subscribe" }

// maxPushValue limits the length of a string or a list from the server. Its own limit for a key is far lower.
const maxPushValue = 16 << 20

// dialPushConn connects as a client with the options would. It calls onPush from another goroutine until it is closed.
func dialPushConn(ctx context.Context, o *redis.Options, onPush func([]any)) (*pushConn, error) {
	conn, err := o.Dialer(ctx, o.Network, o.Addr)
	if err != nil {
		return nil, err
	}
	c := &pushConn{conn: conn, replies: make(chan any, 1), done: make(chan struct{})}
	go func() {
		defer close(c.done)
		c.err = c.receive(onPush)
	}()
	return c, nil
}

func (c *pushConn) receive(onPush func([]any)) error {
	for in := bufio.NewReader(c.conn); ; {
		value, err := readValue(in)
		if err != nil {
			return err
		}
		if message, ok := value.(pushMessage); ok && !message.confirmsSubscription() {
			onPush(message)
			continue
		}
		select {
		case c.replies <- value:
		default:
			return errors.New("the server has sent a reply without a command")
		}
	}
}

// call runs a command. ctx must have a deadline. After an error other than an errorReply, the connection must be closed.
func (c *pushConn) call(ctx context.Context, args ...string) (any, error) {
	request := fmt.Appendf(nil, "*%d\r\n", len(args))
	for _, arg := range args {
		request = fmt.Appendf(request, "$%d\r\n%s\r\n", len(arg), arg)
	}
	deadline, _ := ctx.Deadline()
	if err := c.conn.SetWriteDeadline(deadline); err != nil {
		return nil, err
	}
	if _, err := c.conn.Write(request); err != nil {
		return nil, err
	}
	select {
	case reply := <-c.replies:
		if refusal, ok := reply.(errorReply); ok {
			return nil, refusal
		}
		return reply, nil
	case <-c.done:
		return nil, c.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (c *pushConn) close() {
	_ = c.conn.Close() // nothing is left to write
	<-c.done
}

// readValue reads a value of RESP3. Scalars become strings, a null becomes nil, and a map becomes a list of keys and values.
func readValue(in *bufio.Reader) (any, error) {
	raw, err := in.ReadSlice('\n')
	if err != nil {
		return nil, err
	}
	kind, text := raw[0], strings.TrimRight(string(raw[1:]), "\r\n")
	switch kind {
	case '+', ':', ',', '#', '(':
		return text, nil
	case '-':
		return errorReply(text), nil
	case '_':
		return nil, nil
	}
	n, err := strconv.Atoi(text)
	switch {
	case err != nil || n > maxPushValue || !strings.ContainsRune("$=*~%>", rune(kind)):
		return nil, fmt.Errorf("unexpected data from the server: %.40q", raw)
	case n < 0:
		return nil, nil
	case kind == '$' || kind == '=':
		data := make([]byte, n+len("\r\n"))
		_, err := io.ReadFull(in, data)
		return string(data[:n]), err
	case kind == '%':
		n *= 2
	}
	list := make([]any, n)
	for i := range list {
		if list[i], err = readValue(in); err != nil {
			return nil, err
		}
	}
	if kind == '>' {
		return pushMessage(list), nil
	}
	return list, nil
}
