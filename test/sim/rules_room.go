package sim

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/rooms"
)

// marketRules are the rules of one build.
type marketRules struct {
	price        int
	maxPayment   int
	maxReceipt   int
	dice         int           // random numbers per gamble
	deliverAfter time.Duration // 0: at once, without a timer
	wage         int           // per tick
	taxEvery     int           // seconds
	unwelcome    string        // the join data that it refuses
}

var marketRulesOf = [builds]marketRules{
	{price: 10, maxPayment: 50, maxReceipt: 30, dice: 1, deliverAfter: 300 * time.Millisecond, wage: 1, taxEvery: 2},
	{price: 25, maxPayment: 20, maxReceipt: 50, dice: 3, deliverAfter: 2 * time.Second, wage: 2, taxEvery: 3, unwelcome: "1"},
	{price: 45, maxPayment: 40, maxReceipt: 10, dice: 2, wage: 0, taxEvery: 1, unwelcome: "2"},
}

// largeMarketRows is the number of rows in each collection of a large market. Its state has about 40 KB.
const largeMarketRows = 400

// marketBooks is the state of a market.
type marketBooks struct {
	Decisions int
	Previous  uint64 // a hash of the last decision, so that a digest stands for a whole history
	Gold      int
	Minted    int // the part of Gold that no payment explains
	Unsettled int // payments without an outcome
	Ticks     int
	Closing   bool            // it pays no more taxes
	Orders    map[string]bool // that wait for their timers
	Shelves   map[int]marketRow
	Sales     []marketRow
}

type marketRow struct {
	Price int
	Label string
}

// A decision is one call of a market's handler that has changed its state.
type decision struct {
	Room          string
	What          string
	Order         string // the ID of the command or request, if it was one
	Before, After uint64 // digests
	Draw          uint64 // the room's next random number
	Flaw          string // what the call found wrong with its room
}

// marketOrder is a command or a request.
type marketOrder struct {
	ID, Verb, To string
	Amount       int
}

// marketPayment is a message between markets.
type marketPayment struct {
	Gold int
	By   decision
}

// market is a journaled room. All that leaves it has the decision on which it depends.
type market struct {
	rooms.Base
	w         *changedRules `cbor:"-"`
	rules     marketRules   `cbor:"-"`
	books     marketBooks
	decisions int `cbor:"-"` // like books.Decisions, but rebuilt by Start
}

func (s *market) State() any { return &s.books }

func (s *market) Start(r rooms.Room, _ rooms.Start) {
	s.decisions = s.books.Decisions
	if s.books.Decisions > 0 {
		return
	}
	s.decide(r, decision{What: "open"}, func() {
		for i := range marketRows(r) {
			row := marketRow{i, fmt.Sprint("an article from the opening day, ", i)}
			s.books.Shelves[i], s.books.Sales = row, append(s.books.Sales, row)
		}
	})
}

func marketRows(r rooms.Room) int {
	if strings.HasPrefix(r.Name(), "large") {
		return largeMarketRows
	}
	return 4
}

// digest hashes the state and the labels. It is 0 for a new room.
func (s *market) digest(r rooms.Room) uint64 {
	b := s.books
	if b.Decisions == 0 {
		return 0
	}
	var rows uint64
	for key, row := range b.Shelves {
		rows += row.digest(key)
	}
	for i, row := range b.Sales {
		rows += row.digest(-1 - i)
	}
	b.Shelves, b.Sales = nil, nil
	return xxhash.Sum64String(fmt.Sprint(roomID(r), b, rows, r.Labels()))
}

func (row marketRow) digest(place int) uint64 {
	return (xxhash.Sum64String(row.Label) + uint64(row.Price)) * uint64(2*place+1)
}

// decide makes a change, and returns d with the rest filled in.
func (s *market) decide(r rooms.Room, d decision, change func()) decision {
	if s.decisions != s.books.Decisions {
		d.Flaw = fmt.Sprintf("its handler has counted %d decisions, and its state %d", s.decisions, s.books.Decisions)
	}
	d.Room, d.Before, d.Draw = roomID(r), s.digest(r), r.Rand().Uint64()
	change()
	s.decisions++
	s.books.Decisions++
	s.books.Previous = xxhash.Sum64String(fmt.Sprint(d))
	d.After = s.digest(r)
	s.w.made(d)
	return d
}

func (s *market) mint(gold int) {
	s.books.Gold += gold
	s.books.Minted += gold
}

func (s *market) Join(r rooms.Room, m rooms.Member, data []byte) error {
	if string(data) == s.rules.unwelcome {
		return rooms.Refuse("not today")
	}
	m.Send(mustJSON(s.decide(r, decision{What: "charge an entrance fee"}, func() { s.mint(s.rules.price) })))
	return nil
}

func (s *market) Request(r rooms.Room, _ rooms.Member, data []byte) ([]byte, error) {
	return s.Command(r, data)
}

// marketReport is the response to the command "close".
type marketReport struct {
	Digest                     uint64
	Balance, Unsettled, Orders int // Balance is the sum of its payments
}

func (s *market) Command(r rooms.Room, data []byte) ([]byte, error) {
	if string(data) == "close" {
		b := &s.books
		d := s.decide(r, decision{What: "close"}, func() { b.Closing = true })
		return json.Marshal(marketReport{d.After, b.Gold - b.Minted, b.Unsettled, len(b.Orders)})
	}
	var o marketOrder
	if err := json.Unmarshal(data, &o); err != nil {
		return nil, err
	}
	d, err := s.serve(r, o)
	if err != nil {
		return nil, err
	}
	r.All().Send(mustJSON(d))
	return json.Marshal(d)
}

func (s *market) serve(r rooms.Room, o marketOrder) (decision, error) {
	d := decision{What: fmt.Sprint(o.Verb, " for ", o.Amount), Order: o.ID}
	switch o.Verb {
	case "pay":
		if o.Amount > s.rules.maxPayment {
			return d, rooms.Refuse("over the limit")
		}
		return s.pay(r, d, o.To, o.Amount), nil
	case "buy":
		if o.Amount < s.rules.price {
			return d, rooms.Refuse("too little")
		}
		d = s.decide(r, d, func() { s.sell(r, o.ID) })
		return d, rooms.RunTask(r, "invoice", mustJSON(d))
	case "gamble":
		return s.decide(r, d, func() {
			for range s.rules.dice {
				s.mint(r.Rand().IntN(o.Amount))
			}
			r.SetLabels(map[string]string{"jackpot": fmt.Sprint(s.books.Minted)})
		}), nil
	case "order":
		return s.decide(r, d, func() {
			if s.rules.deliverAfter == 0 {
				s.sell(r, o.ID)
				return
			}
			s.books.Orders[o.ID] = true
			r.SetTimer(o.ID, s.rules.deliverAfter)
		}), nil
	}
	return d, errors.New("unknown verb")
}

// sell adds, changes and removes rows.
func (s *market) sell(r rooms.Room, id string) {
	b, row, draw := &s.books, marketRow{s.rules.price, id}, r.Rand().IntN
	s.mint(row.Price)
	delete(b.Shelves, draw(marketRows(r)))
	b.Shelves[draw(marketRows(r))] = row
	b.Sales[draw(len(b.Sales))].Price += row.Price
	b.Sales = append(b.Sales, row)
	if len(b.Sales) > marketRows(r)+s.rules.dice {
		b.Sales = b.Sales[2:]
	}
}

func (s *market) Timer(r rooms.Room, id string) {
	d := decision{What: "deliver " + id}
	if !s.books.Orders[id] {
		d.Flaw = "no such order is open"
	}
	d = s.decide(r, d, func() {
		delete(s.books.Orders, id)
		s.sell(r, id)
	})
	if d.Draw%2 == 0 {
		r.All().Send(mustJSON(d))
	} else if err := rooms.RunTask(r, "invoice", mustJSON(d)); err != nil {
		panic(err)
	}
}

func (s *market) pay(r rooms.Room, d decision, to string, gold int) decision {
	d = s.decide(r, d, func() {
		s.books.Gold -= gold
		s.books.Unsettled++
	})
	if err := rooms.Send(r, to, marketPayment{gold, d}); err != nil {
		panic(err)
	}
	return d
}

func (s *market) receive(r rooms.Room, from string, p marketPayment) (decision, error) {
	s.w.confirm(p.By, "a message")
	if p.Gold > s.rules.maxReceipt {
		return decision{}, rooms.Refuse("over the limit")
	}
	return s.decide(r, decision{What: fmt.Sprint("accept ", p.Gold, " from ", from)}, func() { s.books.Gold += p.Gold }), nil
}

func (s *market) settle(r rooms.Room, to string, p marketPayment, accepted decision, err error) {
	refund := p.Gold
	if err == nil {
		s.w.confirm(accepted, "a reply")
		refund = 0
	}
	s.decide(r, decision{What: fmt.Sprint("take ", refund, " back from ", to)}, func() {
		s.books.Gold += refund
		s.books.Unsettled--
	})
}

// tickingMarket also earns, pays and tells its members in its ticks.
type tickingMarket struct{ *market }

func (s tickingMarket) Tick(r rooms.Room, _ time.Duration) {
	if s.books.Closing {
		return
	}
	d := s.decide(r, decision{What: "tick"}, func() {
		s.books.Ticks++
		s.mint(s.rules.wage)
	})
	if s.books.Ticks%(s.rules.taxEvery*s.w.tickRate) == 0 {
		s.pay(r, decision{What: "pay a tax"}, markets[0], s.rules.price)
	} else if d.Draw%3 == 0 && r.Len() > 0 {
		r.All().Send(mustJSON(d))
	}
}

// anyMarket is a market or a tickingMarket.
type anyMarket interface {
	rooms.Handler
	Join(rooms.Room, rooms.Member, []byte) error
	Request(rooms.Room, rooms.Member, []byte) ([]byte, error)
	Command(rooms.Room, []byte) ([]byte, error)
	receive(rooms.Room, string, marketPayment) (decision, error)
	settle(rooms.Room, string, marketPayment, decision, error)
}
