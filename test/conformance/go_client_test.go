package conformance

import (
	"bufio"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/wire"
)

func TestGoClient(t *testing.T) {
	s := readSuite(t)
	for _, x := range s.scripts {
		// Go has neither generated types nor a room's clock.
		if strings.HasPrefix(x.Name, "types/") || strings.HasPrefix(x.Name, "clock/") {
			continue
		}
		t.Run(x.Name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := &goDriver{stop: func() {}}
				d.reclaims = !slices.ContainsFunc(x.Steps, func(step object) bool { return step["reclaim"] == false })
				defer func() { d.stop() }()
				if err := s.play(x, d.drive); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// A suite that accepts a wrong client proves nothing.
func TestDeviationsFail(t *testing.T) {
	s := readSuite(t)
	for name, steps := range map[string][]object{
		"a missing frame":     {{"expect": "input", "within": 100.0}},
		"an unexpected frame": {{"call": "send", "data": "x"}},
		"a wrong field":       {{"call": "send", "data": "x"}, {"expect": "input", "n": 2.0}},
		"an unexpected view":  {{"call": "send", "data": "x", "view": 5.0}, {"expect": "input"}},
		"an unexpected event": {{"receive": "message", "seq": 1.0}},
		"an unexpected error": {{"call": "send", "size": 20000.0}},
		"an early frame":      {{"close": 1006.0}, {"wait": 1000.0}, {"expect": "connect"}, {"expect": "hello"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := &goDriver{stop: func() {}}
			defer func() { d.stop() }()
			if s.play(script{Steps: s.expand(t, append([]object{{"run": "joined"}}, steps...))}, d.drive) == nil {
				t.Errorf("%s passes", name)
			}
		})
	}
}

// goDriver drives the Go client in a bubble, over connections in memory.
type goDriver struct {
	ctx      context.Context
	stop     func()
	unwatch  func()
	reclaims bool // in Go, that is an option of the client
	ws       *websocket.Conn

	mu           sync.Mutex
	client       *client.Client
	ends         []*clientEnd // of all connections, oldest first
	stalledUntil time.Time
	rooms        map[string]*client.Room
	outputs      []object
}

func (d *goDriver) report(o object) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.outputs = append(d.outputs, o)
}

func (d *goDriver) drive(c object) (outputs []object, err error) {
	d.mu.Lock()
	cl, room := d.client, d.rooms[text(c["room"])]
	d.mu.Unlock()
	if err := d.do(c, cl, room); err != nil {
		return nil, err
	}
	synctest.Wait()
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, o := range d.outputs {
		if r, ok := o["room"].(*client.Room); ok { // a room's first events precede the result of its join
			o["room"] = ""
			for label, known := range d.rooms {
				if known == r {
					o["room"] = label
				}
			}
		}
	}
	raw, err := json.Marshal(d.outputs)
	d.outputs = nil
	err = errors.Join(err, json.Unmarshal(raw, &outputs))
	return outputs, err
}

var modes = map[any]wire.Mode{
	"join": wire.ModeJoin, "create": wire.ModeCreate, "joinOrCreate": wire.ModeJoinOrCreate, "any": wire.ModeAny, "spectate": wire.ModeSpectate,
}

func (d *goDriver) do(c object, cl *client.Client, room *client.Room) error {
	ctx, data, kind := d.ctx, []byte(text(c["data"])), text(c["kind"])
	var view time.Time
	if c["view"] != nil {
		view = time.UnixMilli(int64(number(c["view"])))
	}
	var filter wire.Filter
	if c["filter"] != nil {
		if err := json.Unmarshal([]byte(show(c["filter"])), &filter); err != nil {
			return err
		}
	}
	query := client.Query{Filter: filter, After: text(c["after"]), Most: uint16(number(c["most"]))}
	switch c["do"] {
	case "start":
		d.start(c, cl)
	case "open":
		return d.open(c["oldest"] == true)
	case "fail":
		return d.settleAttempt(false, "").Close()
	case "wake":
		cl.Wake()
	case "receive":
		frame, err := hex.DecodeString(text(c["hex"]))
		return errors.Join(err, d.ws.WriteMessage(websocket.BinaryMessage, frame))
	case "close":
		if code := int(number(c["code"])); code != websocket.CloseAbnormalClosure {
			return d.ws.WriteMessage(websocket.CloseMessage, websocket.FormatCloseMessage(code, ""))
		}
		return d.ws.Close()
	case "wait":
		time.Sleep(time.Duration(number(c["ms"])) * time.Millisecond)
	case "stall":
		length := time.Duration(number(c["ms"])) * time.Millisecond
		d.mu.Lock()
		d.stalledUntil = time.Now().Add(length)
		d.mu.Unlock()
		time.Sleep(length)
	case "join":
		go func() {
			var err error
			switch {
			case c["settings"] != nil:
				room, err = cl.Create(ctx, kind, text(c["name"]), []byte(text(c["settings"])), data)
			case c["filter"] != nil:
				room, err = cl.Find(ctx, kind, filter, data)
			default:
				room, err = cl.Join(ctx, modes[c["mode"]], kind, text(c["name"]), data)
			}
			o := object{"result": c["id"], "code": codeOf(err)}
			if err == nil {
				o["id"], o["member"] = room.ID(), room.Status().Member
				d.mu.Lock()
				d.rooms[text(c["room"])] = room
				d.mu.Unlock()
			}
			d.report(o)
		}()
	case "send":
		send := func(data []byte) (wire.Input, error) { return room.SendAt(view, data) }
		if key := text(c["latest"]); key != "" {
			send = func(data []byte) (wire.Input, error) { return room.SendLatest(key, data) }
		}
		n, err := send(data)
		d.report(object{"returned": true, "n": n, "code": codeOf(err)})
	case "request":
		go func() {
			answer, err := room.RequestAt(ctx, view, data)
			d.report(object{"result": c["id"], "data": string(answer), "code": codeOf(err)})
		}()
	case "stepAway":
		go func() { d.report(object{"result": c["id"], "code": codeOf(room.StepAway(ctx))}) }()
	case "leave":
		go func() { d.report(object{"result": c["id"], "code": codeOf(room.Leave(ctx))}) }()
	case "list":
		go func() {
			page, err := cl.Browse(ctx, kind, query)
			d.report(object{"result": c["id"], "rooms": roomsOf(page), "next": page.Next, "code": codeOf(err)})
		}()
	case "watch":
		ctx, cancel := context.WithCancel(ctx)
		d.unwatch = cancel
		go func() {
			err := cl.Watch(ctx, kind, query, func(p client.Page) { d.report(object{"event": "page", "rooms": roomsOf(p)}) })
			if ctx.Err() == nil {
				d.report(object{"result": c["id"], "code": codeOf(err)})
			}
		}()
	case "unwatch":
		d.unwatch()
	case "look":
		o := object{"returned": true, "user": cl.User(), "state": cl.ConnectionState()}
		if room != nil {
			o["id"] = room.ID()
		}
		d.report(o)
	default:
		return fmt.Errorf("unknown command %v", c["do"])
	}
	return nil
}

// start replaces the client. The new one is the same guest.
func (d *goDriver) start(c object, previous *client.Client) {
	cfg := client.Config{URLs: []string{"ws://gateway/"}, Token: []byte(text(c["token"])), MaxInputs: int(number(c["maxInputs"])), OnEvent: d.event}
	cfg.Version = text(c["version"])
	cfg.Reclaim = d.reclaims
	cfg.OnStatus = func(r *client.Room, s client.Status) {
		d.report(object{"event": "status", "room": r, "status": statusName(s)})
	}
	cfg.OnUpdate = func(version string) { d.report(object{"event": "update", "version": version}) }
	cfg.OnThrottled = func(r *client.Room) { d.report(object{"event": "throttled", "room": r}) }
	if c["guest"] == true {
		if cfg.Guest = client.NewGuest; previous != nil {
			cfg.Guest = previous.Guest()
		}
	}
	d.stop()
	cfg.NetDial = func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		end := &clientEnd{Conn: near, far: far, driver: d, onClose: "cancel"}
		d.mu.Lock()
		d.ends = append(d.ends, end)
		d.mu.Unlock()
		d.report(object{"socket": "connect"})
		return end, nil
	}
	ctx, cancel := context.WithCancel(context.Background())
	d.ctx, d.client, d.rooms, d.outputs = ctx, nil, map[string]*client.Room{}, nil
	done := make(chan struct{})
	d.stop = func() {
		cancel()
		<-done
		d.mu.Lock()
		for _, end := range d.ends {
			_ = end.far.Close() // it never fails
		}
		d.mu.Unlock()
		synctest.Wait()
	}
	go func() {
		defer close(done)
		cl, err := client.Dial(ctx, cfg)
		if err == nil {
			d.mu.Lock()
			d.client = cl
			d.mu.Unlock()
			select {
			case <-cl.Done():
			case <-ctx.Done():
			}
			cl.Close()
			err = cl.Err()
		}
		d.report(object{"result": "start", "code": codeOf(err)})
	}()
}

// clientEnd reports when the client closes its end of a connection.
type clientEnd struct {
	net.Conn
	far     net.Conn // the gateway's end
	driver  *goDriver
	onClose string // what to report, if anything; guarded by driver.mu
}

// Read does not return during a stall. A bubble's timers cannot be late, but the reader, which judges silence, can.
func (c *clientEnd) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.driver.mu.Lock()
	until := c.driver.stalledUntil
	c.driver.mu.Unlock()
	time.Sleep(time.Until(until))
	return n, err
}

func (c *clientEnd) Close() error {
	d := c.driver
	d.mu.Lock()
	defer d.mu.Unlock()
	if c.onClose != "" {
		d.outputs, c.onClose = append(d.outputs, object{"socket": c.onClose}), ""
	}
	return c.Conn.Close()
}

// settleAttempt sets what closing the newest or oldest attempt means from now on, and returns the gateway's end of it.
func (d *goDriver) settleAttempt(oldest bool, onClose string) net.Conn {
	d.mu.Lock()
	defer d.mu.Unlock()
	end := d.ends[len(d.ends)-1]
	first := slices.IndexFunc(d.ends, func(e *clientEnd) bool { return e.onClose == "cancel" })
	if oldest && first >= 0 {
		end = d.ends[first]
	}
	end.onClose = onClose
	return end.far
}

func statusName(s client.Status) string {
	switch {
	case s.Over != nil:
		return "left"
	case !s.Connected:
		return "reconnecting"
	case s.Unstable:
		return "unstable"
	case s.Paused:
		return "paused"
	}
	return "live"
}

// hijacker hands a connection to a websocket.Upgrader.
type hijacker struct {
	http.ResponseWriter
	conn net.Conn
}

func (h hijacker) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return h.conn, bufio.NewReadWriter(bufio.NewReader(h.conn), bufio.NewWriter(h.conn)), nil
}

// open accepts the client's handshake, and starts reporting its frames.
func (d *goDriver) open(oldest bool) error {
	pipe := d.settleAttempt(oldest, "disconnect")
	request, err := http.ReadRequest(bufio.NewReader(pipe))
	if err != nil {
		return err
	}
	upgrader := websocket.Upgrader{Subprotocols: []string{wire.Subprotocol}}
	ws, err := upgrader.Upgrade(hijacker{httptest.NewRecorder(), pipe}, request, nil)
	if err != nil {
		return err
	}
	d.ws = ws
	ws.SetCloseHandler(func(int, string) error { return nil }) // a reply would block, because the client has stopped reading
	go func() {
		for {
			_, frame, err := ws.ReadMessage()
			if err != nil {
				_ = ws.Close() // it never fails
				return
			}
			d.report(object{"sent": hex.EncodeToString(frame)})
		}
	}()
	return nil
}

func roomsOf(p client.Page) object {
	all := object{}
	for _, r := range p.Rooms {
		all[string(r.Room)] = r.Members
	}
	return all
}

func codeOf(err error) wire.Code {
	if e, ok := errors.AsType[*wire.Error](err); ok {
		return e.Code
	}
	if err != nil {
		return wire.CodeLeft
	}
	return 0
}

func (d *goDriver) event(r *client.Room, e client.Event) {
	var o object
	switch e := e.(type) {
	case *client.Message:
		o = object{"event": [...]string{"message", "latest", "ephemeral"}[e.Class], "data": string(e.Payload), "key": e.Key}
	case *client.Shared:
		state := object{}
		if o = (object{"event": "state", "value": state}); e.Version != 0 {
			o["error"] = fmt.Sprint(r.Sees(&state))
			o["value"] = exact(state)
		}
	case *client.Gap:
		o = object{"from": e.From, "to": e.To}
	case *client.Rewound:
		o = object{"from": e.From, "to": e.To}
	case *client.Skipped:
		o = object{"from": e.From, "to": e.To}
	case *client.Ack:
		o = object{"applied": e.Applied, "durable": e.Durable}
	case *client.Failed:
		o = object{"n": e.N, "code": e.Code, "text": e.Text}
	case *client.Left:
		o = object{"code": e.Code, "text": e.Text}
	case *client.Error:
		o = object{"code": e.Code}
	case *client.Store:
		o = object{"running": e.Running}
	case *client.Notice:
		o = object{"text": e.Text}
	case *client.Led:
		o = object{"event": "transferred", "to": e.To}
	case *client.Waiting:
		if o = (object{"code": e.Code}); e.Code == wire.CodeFull {
			o = object{"event": "full"}
		}
	case *client.Dropped, *client.Resumed:
		o = object{}
	default:
		return
	}
	if o["event"] == nil {
		o["event"] = strings.ToLower(strings.TrimPrefix(fmt.Sprintf("%T", e), "*client."))
	}
	o["room"] = r
	d.report(o)
}

// exact replaces the values of a state that JSON lacks.
func exact(v any) any {
	switch v := v.(type) {
	case []byte:
		return object{"bytes": hex.EncodeToString(v)}
	case float64:
		if math.IsNaN(v) {
			return object{"number": "NaN"}
		} else if math.IsInf(v, 1) {
			return object{"number": "Infinity"}
		}
	case []any:
		for i := range v {
			v[i] = exact(v[i])
		}
	case object:
		for name := range v {
			v[name] = exact(v[name])
		}
	}
	return v
}
