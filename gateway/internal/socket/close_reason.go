package socket

import (
	"cmp"
	"errors"
	"io"
	"strconv"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/ws"
	sys "github.com/limpet-games/limpet/internal/base/sys/socket"
	"github.com/limpet-games/limpet/wire"
)

// goAwayGrace is how long after its time a client's departure is still attributed to a GoAway.
const goAwayGrace = 5 * time.Second

// sentAway records a GoAway.
type sentAway struct {
	why   string
	until time.Time
}

// GoAway asks the client to reconnect after a delay.
func (c *Conn) GoAway(after time.Duration, why string) {
	c.ensureExtra().sentAway.Store(&sentAway{why, time.Now().Add(after + goAwayGrace)})
	c.SendNow(Encode(wire.GoAway{AfterMS: uint32(after.Milliseconds())}))
}

// decideClose records why the gateway closes the connection, unless it is already closing.
func (c *Conn) decideClose(code wire.Code, text string) {
	if !c.Out.closing() {
		c.ensureExtra().closedFor.CompareAndSwap(nil, &closeError{code, text})
	}
}

// WhyEnded describes the end of a connection for operators. err is the argument of Handler.Ending.
func (c *Conn) WhyEnded(err error) string {
	var decided *closeError
	var away *sentAway
	if e := c.extra.Load(); e != nil {
		decided, away = e.closedFor.Load(), e.sentAway.Load()
	}
	closed, byClient := errors.AsType[*ws.Closed](err)
	switch {
	case decided != nil && decided.code == wire.CloseIdle:
		return "nothing arrived from the client for " + (2 * c.srv.limits.Heartbeat).String() + " (idle)"
	case decided != nil && decided.code < wire.CloseShutdown:
		return "the gateway closed the connection: " + decided.text + " (status " + strconv.Itoa(int(decided.code)) + ")"
	case decided != nil:
		return "the gateway closed the connection: " + cmp.Or(decided.text, "no reason given") + " (" + decided.code.String() + ")"
	case c.ensureExtra().code.Load() == uint32(wire.CloseSlow):
		return "the client stopped reading, and its connection was full (slow)"
	case byClient && closed.Code == ws.StatusGoingAway:
		return "the player closed or left the page"
	case byClient && closed.Reason != "":
		return "the client closed the connection, saying " + strconv.Quote(closed.Reason)
	case away != nil && time.Now().Before(away.until):
		return "the gateway asked the client to reconnect: " + away.why
	case byClient && closed.Code != ws.StatusNormal && closed.Code != ws.StatusNone:
		return "the client closed the connection with status " + strconv.Itoa(int(closed.Code))
	case byClient:
		return "the client closed the connection"
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return "the connection broke: the client or a proxy ended it without a close frame"
	case sys.Reset(err):
		return "the connection broke: the client or the network reset it"
	}
	return "the connection broke"
}
