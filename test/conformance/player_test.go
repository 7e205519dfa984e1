package conformance

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// A driver passes a command to a client, and returns what the client did until it had nothing left to do.
type driver func(command object) ([]object, error)

// tick is the largest step of the virtual clock, in milliseconds.
const tick = 50

// essential are the events that every script checks. A script checks the others only if it mentions them.
var essential = []string{"message", "latest", "ephemeral", "state", "gap", "rewound", "failed", "skipped", "left"}

// player plays one script.
type player struct {
	*suite
	drive     driver
	checked   []string // events
	variables object

	pending map[string][]object // outputs that no step has matched yet, by the name of the step that matches them
	live    bool                // the client has an open socket that the gateway has not closed
	muted   bool                // pings are not answered
	pings   []ping              // unanswered
	rate    float64             // frames per second that the gateway has announced
	credit  float64             // frames that the client may send now

	pingCount uint64 // since the last step "pings"
	pongDelay uint64
	now       uint64 // milliseconds outside of stalls
}

type ping struct {
	echo   string
	sentAt uint64
}

func (s *suite) play(x script, drive driver) error {
	p := &player{suite: s, drive: drive, checked: slices.Clone(essential), variables: object{}, pending: map[string][]object{}}
	for _, step := range x.Steps {
		p.checked = append(p.checked, text(step["event"]))
	}
	for i, step := range append(slices.Clip(x.Steps), object{"wait": 2.0 * tick}) {
		if err := p.step(maps.Clone(step)); err != nil {
			return fmt.Errorf("step %d, %s: %w", i+1, show(step), err)
		}
	}
	return nil
}

func show(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%.600s", b)
}

// pop removes a key from a step and returns its value.
func pop(step object, key string) any {
	defer delete(step, key)
	return step[key]
}

func (p *player) step(step object) error {
	delete(step, "note")
	condition, _ := pop(step, "if").(object)
	for name, v := range condition {
		if p.variables[name] != v {
			return nil
		}
	}
	times, within := max(1, number(pop(step, "times"))), number(pop(step, "within"))
	hangs := pop(step, "hangs") == true
	for _, kind := range []string{"expect", "event", "result"} {
		if step[kind] != nil {
			return repeat(times, func() error {
				if err := p.expect(kind, step, within); err != nil || step["expect"] != "connect" || hangs {
					return err
				}
				return p.open(false)
			})
		}
	}
	// A backoff may be 0, so a client may already be connecting during a call that follows a close.
	connects := len(p.pending["expect"]) == 1 && p.pending["expect"][0]["expect"] == "connect" && step["call"] != nil
	// A client may send frames right behind its hello.
	followsHello := step["receive"] == "welcome"
	if step["call"] != "look" && !connects && !followsHello {
		if err := p.silent(); err != nil {
			return err
		}
	}
	switch {
	case step["call"] != nil:
		return repeat(times, func() error { return p.call(maps.Clone(step)) })
	case step["receive"] != nil:
		return p.receive(step)
	case step["bytes"] != nil:
		return p.command(object{"do": "receive", "hex": strings.ReplaceAll(text(step["bytes"]), " ", "")})
	case step["close"] != nil:
		p.live, p.pings = false, nil
		return p.command(object{"do": "close", "code": step["close"]})
	case step["attempt"] == "opens":
		return p.open(step["oldest"] == true)
	case step["attempt"] == "fails":
		return p.command(object{"do": "fail"})
	case step["pings"] != nil:
		sent := p.pingCount
		p.pingCount = 0
		if sent > number(step["pings"]) {
			return fmt.Errorf("the client has sent %d", sent)
		}
		return nil
	case step["pongs"] != nil:
		p.muted, p.pongDelay = step["pongs"] == false, number(step["pongs"])
		return p.pong()
	case step["stall"] != nil:
		return p.command(object{"do": "stall", "ms": step["stall"]})
	case step["play"] != nil:
		return repeat(number(step["play"])/tick, p.playTick)
	case step["wait"] != nil:
		for left := number(step["wait"]); left > 0; left -= min(left, tick) {
			if err := errors.Join(p.advance(min(left, tick)), p.silent()); err != nil {
				return fmt.Errorf("with %d ms left: %w", left, err)
			}
		}
		return nil
	}
	return errors.New("unknown step")
}

// playTick sends an input, which no step has to match, and lets a tick pass.
func (p *player) playTick() error {
	err := errors.Join(p.call(object{"call": "send", "data": "step"}), p.advance(tick))
	p.pending["expect"] = slices.DeleteFunc(p.pending["expect"], func(o object) bool { return o["expect"] == "input" })
	return err
}

func repeat(times uint64, do func() error) error {
	for range times {
		if err := do(); err != nil {
			return err
		}
	}
	return nil
}

// silent fails if the client has done anything that the script did not expect.
func (p *player) silent() error {
	for _, outputs := range p.pending {
		if len(outputs) > 0 {
			return fmt.Errorf("unexpected %s", show(outputs[0]))
		}
	}
	return nil
}

// expect matches the next output of a kind. Results and cancellations may come in any order.
func (p *player) expect(kind string, want object, within uint64) error {
	isOrdered := kind != "result" && want[kind] != "cancel"
	next := func(o object) bool { return isOrdered || o[kind] == want[kind] }
	for ; !slices.ContainsFunc(p.pending[kind], next); within -= min(within, tick) {
		if within == 0 {
			return errors.Join(errors.New("it did not happen"), p.silent())
		}
		if err := p.advance(min(within, tick)); err != nil {
			return err
		}
	}
	i := slices.IndexFunc(p.pending[kind], next)
	got := p.pending[kind][i]
	p.pending[kind] = slices.Delete(p.pending[kind], i, i+1)
	if !p.matches(want, got) {
		return fmt.Errorf("got %s", show(got))
	}
	if ref, ok := got["ref"]; ok {
		p.variables["$ref"] = ref
	}
	if got["expect"] == "hello" {
		secret, _, _ := strings.Cut(text(got["guest"]), ".")
		if secret == "new" {
			secret = "00112233445566778899aabbccddeeff"
		}
		p.variables["$signed"] = secret + ".signature"
	}
	return nil
}

// open lets the client's newest or oldest attempt succeed.
func (p *player) open(oldest bool) error {
	p.pings, p.rate = nil, 0
	err := p.command(object{"do": "open", "oldest": oldest})
	p.live = true
	return err
}

// matches reports whether got has the fields of want, and binds variables. A code or a view must be expected explicitly.
func (p *player) matches(want, got object) bool {
	for _, name := range []string{"code", "view"} {
		if number(got[name]) != 0 && want[name] == nil {
			return false
		}
	}
	for name, v := range want {
		if variable := text(v); strings.HasPrefix(variable, "$") {
			if p.variables[variable] == nil && got[name] != "" {
				p.variables[variable] = got[name]
			}
			v = p.variables[variable]
		}
		if name == "filter" { // its keys may have any order
			var filter any
			if json.Unmarshal([]byte(text(got[name])), &filter) == nil {
				got[name] = filter
			}
		}
		if !reflect.DeepEqual(v, got[name]) {
			return false
		}
	}
	return true
}

// filled returns a step's fields with the defaults, and with the values of variables.
func (p *player) filled(name string, step object) object {
	all := object{}
	maps.Copy(all, p.Defaults[name])
	maps.Copy(all, step)
	for name, v := range all {
		if strings.HasPrefix(text(v), "$") {
			all[name] = p.variables[text(v)]
		}
	}
	return all
}

func (p *player) call(step object) error {
	name := text(pop(step, "call"))
	want, _ := pop(step, "returns").(object)
	command := p.filled(name, step)
	if size := number(pop(command, "size")); size > 0 {
		command["data"] = strings.Repeat("x", int(size))
	}
	if size := number(command["settings"]); size > 0 {
		command["settings"] = strings.Repeat("x", int(size))
	}
	if command["do"] = name; name == "start" {
		p.live, p.pings = false, nil
	}
	if err := p.command(command); err != nil {
		return err
	}
	got := object{}
	if returned := p.pending["returned"]; len(returned) > 0 {
		got, p.pending["returned"] = returned[0], returned[1:]
	}
	if !p.matches(want, got) {
		return fmt.Errorf("got %s", show(got))
	}
	return nil
}

func (p *player) receive(step object) error {
	name := text(pop(step, "receive"))
	extra := text(pop(step, "extra"))
	values := p.filled(name, step)
	frame, err := p.protocol.encode(name, values)
	if err != nil {
		return err
	}
	if name == "welcome" {
		p.rate = float64(number(values["frame_rate"]))
		p.credit = 2 * p.rate
	}
	return p.command(object{"do": "receive", "hex": hex.EncodeToString(frame) + extra})
}

func (p *player) advance(ms uint64) error {
	p.now += ms
	p.credit = min(2*p.rate, p.credit+p.rate*float64(ms)/1000)
	return p.command(object{"do": "wait", "ms": float64(ms)})
}

// command sends a command to the driver, and sorts its outputs.
func (p *player) command(command object) error {
	outputs, err := p.drive(command)
	if err != nil {
		return err
	}
	for _, o := range outputs {
		switch {
		case o["sent"] != nil:
			if err := p.sent(text(o["sent"])); err != nil {
				return err
			}
		case o["socket"] != nil:
			if o["socket"] != "disconnect" || p.live {
				p.pending["expect"] = append(p.pending["expect"], object{"expect": o["socket"]})
			}
			if o["socket"] == "disconnect" {
				p.live, p.pings, p.rate = false, nil, 0
			}
		case o["event"] != nil:
			if slices.Contains(p.checked, text(o["event"])) {
				p.pending["event"] = append(p.pending["event"], o)
			}
		case o["result"] != nil:
			p.pending["result"] = append(p.pending["result"], o)
		case o["returned"] != nil:
			p.pending["returned"] = append(p.pending["returned"], o)
		default:
			return fmt.Errorf("the driver reported %s", show(o))
		}
	}
	return p.pong()
}

func (p *player) sent(digits string) error {
	b, err := hex.DecodeString(digits)
	if err != nil {
		return err
	}
	frame, err := p.protocol.decode(b)
	if err != nil {
		return fmt.Errorf("the client sent %s: %w", digits, err)
	}
	if p.credit--; p.rate > 0 && p.credit < 0 {
		return errors.New("the client exceeded the rate limit")
	}
	if frame["expect"] == "ping" {
		p.pings = append(p.pings, ping{digits[2:], p.now})
		p.pingCount++
	} else {
		p.pending["expect"] = append(p.pending["expect"], frame)
	}
	return nil
}

// pong answers pings, unless the script has turned that off.
func (p *player) pong() error {
	if p.muted || len(p.pings) == 0 || p.now < p.pings[0].sentAt+p.pongDelay {
		return nil
	}
	echo := p.pings[0].echo
	p.pings = p.pings[1:]
	return p.command(object{"do": "receive", "hex": "8f" + echo})
}
