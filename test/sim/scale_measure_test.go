package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/support/simnet"
	"github.com/limpet-games/limpet/wire"
)

type clusterSize struct {
	hosts, gateways, players int
	wave                     int // players who ask for a match at the same moment, or for a list in one second
}

func (c clusterSize) String() string {
	return fmt.Sprintf("%d, %d, %d", c.hosts, c.gateways, c.players)
}

// scaleResult is a column of the table that TestScale prints.
type scaleResult struct {
	writes, storeCalls, busiest float64
	matched                     float64
	firstLists, lists           float64
	lost                        int64
	recovery                    time.Duration
}

// scaleRun is a cluster with round trips of 1 ms, whose players are in journaled duels.
type scaleRun struct {
	*script
	ctx      context.Context
	size     clusterSize
	duelists []*scalePlayer
	work     map[string]*nodeWork // by IP address
	moves    atomic.Int64
}

// scaleDuel is a public register that keeps the labels of its creation.
type scaleDuel struct{ register }

var scaleDuelRoutes = []rooms.Route{
	rooms.OnJoin((*scaleDuel).Join),
	rooms.OnInput((*scaleDuel).Input),
	rooms.OnRequest((*scaleDuel).Request),
	rooms.OnCommand((*scaleDuel).Command),
}

func (*scaleDuel) Start(r rooms.Room, _ rooms.Start) { r.SetPrivate(false) }

type scalePlayer struct {
	*client.Client
	room      *client.Room
	confirmed []int
}

type nodeWork struct{ sent, received, storeCalls atomic.Int64 }

func measureScale(s *script, size clusterSize) (got scaleResult) {
	ctx, cancel := context.WithTimeout(context.Background(), retryFor)
	defer cancel()
	r := &scaleRun{script: s, ctx: ctx, size: size, duelists: make([]*scalePlayer, size.players), work: map[string]*nodeWork{}}
	r.startCluster()
	defer func() {
		for _, p := range r.duelists {
			if p != nil {
				p.Close()
			}
		}
	}()
	r.each(size.players, 2*time.Second, r.connect)
	r.each(size.players, 2*time.Second, func(i int) (err error) {
		r.duelists[i].room, err = r.duelists[i].Find(ctx, "duel", wire.Filter{}, nil)
		return err
	})
	got.writes, got.storeCalls, got.busiest = r.measurePlay()
	got.matched = r.measureQuickMatch()
	got.firstLists, got.lists = r.measureLists(), r.measureLists()
	s.t.Logf("before the failure: %+v", got)
	got.lost, got.recovery = r.measureFailure()
	return got
}

func (r *scaleRun) startCluster() {
	const oneWay = 500 * time.Microsecond
	r.logLevel, r.gateways = zerolog.WarnLevel, nil
	for i := range r.size.gateways {
		r.gateways = append(r.gateways, &node{name: fmt.Sprint("gateway-", i+1), ip: fmt.Sprint("10.0.1.", i+1)})
	}
	r.nodes = slices.Concat(r.hosts, r.gateways)
	for _, n := range r.nodes {
		r.work[n.ip] = new(nodeWork)
	}
	r.net.SetDelay(oneWay)
	r.net.SetBuffer(simnet.DefaultBuffer)
	r.store.latency.Store(int64(oneWay))
	r.store.onCall = func(p *process) { r.work[p.node.ip].storeCalls.Add(1) }
	record := r.net.Tap
	r.net.Tap = func(from, to string, data []byte) {
		record(from, to, data)
		if a, b := r.work[from], r.work[to]; a != nil && b != nil {
			a.sent.Add(1)
			b.received.Add(1)
		}
	}
	r.serve(rooms.Kind{Name: "duel", New: func() rooms.Handler { return &scaleDuel{} }, Routes: scaleDuelRoutes, MaxMembers: 2, Durability: rooms.Journal()})
}

// each calls f concurrently for the first n players, at even intervals within a period, and waits for all.
func (r *scaleRun) each(n int, period time.Duration, f func(i int) error) {
	errs := make([]error, n)
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() { errs[i] = f(i) })
		time.Sleep(period / time.Duration(n))
	}
	all.Wait()
	for _, err := range errs {
		r.must(err)
	}
}

func (r *scaleRun) connect(i int) error {
	p, url := r.newPlayer(fmt.Sprint("duelist-", i)), r.gatewayURLs()[i%r.size.gateways]
	c, err := client.Dial(r.ctx, client.Config{URLs: []string{url}, Token: playerToken(p.name), NetDial: p.dial, Version: clientversion.Tool})
	if err == nil {
		r.duelists[i] = &scalePlayer{Client: c}
	}
	return err
}

// move sends a request, which the room confirms and shows to both players.
func (r *scaleRun) move(i int) error {
	p, value := r.duelists[i], int(r.moves.Add(1))
	_, err := p.room.Request(r.ctx, []byte(strconv.Itoa(value)))
	if err == nil {
		p.confirmed = append(p.confirmed, value)
	}
	return err
}

// measurePlay has each player move five times a second. Duels begin at the rate that a length of five minutes implies.
func (r *scaleRun) measurePlay() (writes, storeCalls, busiest float64) {
	const period, moves, duelLength = 200 * time.Millisecond, 10, 5 * time.Minute
	time.Sleep(time.Second)
	for _, w := range r.work {
		w.sent.Store(0)
		w.received.Store(0)
		w.storeCalls.Store(0)
	}
	order := make([]int, r.size.players) // so that opponents do not move together
	for i := range order {
		j := r.r.IntN(i + 1)
		order[i], order[j] = order[j], i
	}
	began := time.Now()
	for round := range moves {
		r.each(r.size.players, period, func(i int) error {
			if (round*r.size.players+i)%int(duelLength/period) == 0 {
				if _, err := r.duelists[order[i]].Find(r.ctx, "duel", wire.Filter{Pool: "next"}, nil); err != nil {
					return err
				}
			}
			return r.move(order[i])
		})
	}
	playerSeconds := float64(r.size.players) * time.Since(began).Seconds()
	for _, w := range r.work {
		writes += float64(w.sent.Load()) / playerSeconds
		storeCalls += float64(w.storeCalls.Load()) / playerSeconds
	}
	traffic := func(w *nodeWork) int64 { return w.sent.Load() + w.received.Load() }
	stored := func(w *nodeWork) int64 { return w.storeCalls.Load() }
	return writes, storeCalls, max(r.imbalance(r.hosts, traffic), r.imbalance(r.gateways, traffic), r.imbalance(r.hosts, stored))
}

// imbalance returns the highest count among some nodes, divided by their mean.
func (r *scaleRun) imbalance(nodes []*node, count func(*nodeWork) int64) float64 {
	var most, sum int64
	for _, n := range nodes {
		c := count(r.work[n.ip])
		most, sum = max(most, c), sum+c
	}
	return float64(most) * float64(len(nodes)) / float64(sum)
}

// measureQuickMatch has a wave of players ask for a duel at once, and returns how many per second have joined one.
func (r *scaleRun) measureQuickMatch() float64 {
	began, found := time.Now(), make([]wire.RoomID, r.size.wave)
	r.each(r.size.wave, 0, func(i int) error {
		room, err := r.duelists[i].Find(r.ctx, "duel", wire.Filter{}, nil)
		if err == nil {
			found[i] = room.ID()
		}
		return err
	})
	slices.Sort(found)
	if n := len(slices.Compact(found)); n != r.size.wave/2 {
		r.failf("duel", "%d players are in %d rooms", r.size.wave, n)
	}
	return float64(r.size.wave) / time.Since(began).Seconds()
}

// measureLists has a wave of players list the duels within a second, and returns the queries that a host has answered.
// Some players create a room first, and must find it.
func (r *scaleRun) measureLists() float64 {
	before := r.listQueries()
	r.each(r.size.wave, time.Second, func(i int) error {
		p, own := r.duelists[i], ""
		if i%(r.size.wave/10+1) == 0 {
			own = fmt.Sprint("own-", r.moves.Add(1))
			if _, err := p.Join(r.ctx, wire.ModeCreate, "duel", own, nil); err != nil {
				return err
			}
		}
		page, err := p.Browse(r.ctx, "duel", client.Query{Most: 200})
		listed := own == "" || slices.ContainsFunc(page.Rooms, func(o client.RoomInfo) bool { return o.Room.Name() == own })
		if err == nil && (!listed || page.Answered != r.size.hosts) {
			return fmt.Errorf("a list is incomplete, or lacks the player's room %q: %+v", own, page)
		}
		return err
	})
	return (r.listQueries() - before) / float64(r.size.hosts)
}

func (r *scaleRun) listQueries() float64 {
	var sum atomic.Int64
	r.each(len(r.hosts), 0, func(i int) error {
		_, rest, _ := strings.Cut(r.callNode(r.hosts[i], http.MethodGet, "/metrics", "", "").body, "\nlimpet_directory_open_answered_total ")
		var n int64
		_, err := fmt.Sscan(rest, &n)
		sum.Add(n)
		return err
	})
	return float64(sum.Load())
}

// powerOff leaves machines silent, so that nothing proves their failure.
func (r *scaleRun) powerOff(nodes []*node) {
	off := map[string]bool{}
	for _, n := range nodes {
		off[n.ip] = true
	}
	r.net.Partition(func(from, to string) bool { return off[from] || off[to] })
	for _, n := range nodes {
		r.current(n).powerOff()
	}
}

// measureFailure cuts the power of a third of the hosts while the players move.
func (r *scaleRun) measureFailure() (lost int64, recovery time.Duration) {
	var failed time.Time
	r.each(r.size.players, 200*time.Millisecond, func(i int) error {
		if i == r.size.players/2 {
			failed = time.Now()
			r.powerOff(r.hosts[:(len(r.hosts)+2)/3])
		}
		return r.move(i)
	})
	var missing atomic.Int64
	r.each(r.size.players, 0, func(i int) error {
		answer, err := r.duelists[i].room.Request(r.ctx, []byte("read"))
		if err != nil {
			return err
		}
		var log []int
		err = json.Unmarshal(answer, &log)
		for _, value := range r.duelists[i].confirmed {
			if !slices.Contains(log, value) {
				missing.Add(1)
			}
		}
		return err
	})
	return missing.Load(), time.Since(failed)
}
