//go:build linux

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/limpet-games/limpet/bench/rooms"
	"github.com/limpet-games/limpet/bench/system"
	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/wire"
)

// messageRun measures messages between rooms on two hosts, beside inputs and beside tasks that call the backend API.
type messageRun struct {
	*runner
	senders int
	cluster *cluster.Cluster
	players map[string]*client.Room // in the first sender of each kind
}

// Throughput is measured between so many pairs of rooms, each with so many calls in flight. More tasks would exceed a
// host's limit on backend commands.
const roomPairs, callsInFlight = 4, 64

func messagesCommand(r *runner, f *flags) action {
	m := &messageRun{runner: r, players: map[string]*client.Room{}}
	f.intVar(&m.senders, "senders", 100_000, 1, "rooms that each send one message to the same room")
	return m.measure
}

func (m *messageRun) measure(ctx context.Context) (err error) {
	if m.cluster, err = m.startCluster(ctx, "messages", cluster.Config{
		Hosts: 2, Gateways: 1, Env: []string{rooms.TokenVariable + "=" + cluster.Secret},
		Host: []string{"--log-level", "warn"}, Edge: []string{"--connection-frames", "100000"},
	}); err != nil {
		return err
	}
	c, err := client.Dial(ctx, client.Config{URLs: m.cluster.URLs()})
	if err != nil {
		return err
	}
	defer c.Close()
	for _, kind := range []string{"journaled", "checkpointed"} {
		for n := range roomPairs {
			if err := errors.Join(m.place(ctx, fmt.Sprint(kind, "/from-", n), 0), m.place(ctx, fmt.Sprint(kind, "/to-", n), 1)); err != nil {
				return err
			}
		}
		if m.players[kind], err = c.Join(ctx, wire.ModeJoin, kind, "from-0", nil); err != nil {
			return err
		}
	}
	if err := m.eachRound(func(int) error { return inOrder(ctx, m.latency, m.throughput, m.largeTarget) }); err != nil {
		return err
	}
	return m.pastSenders(ctx)
}

// place creates a room on a host.
func (m *messageRun) place(ctx context.Context, room string, host int) error {
	h := m.cluster.Hosts[host]
	var at struct{ Room struct{ Host string } }
	if err := errors.Join(m.cluster.Create(ctx, room), h.Admin(ctx, "/v1/room?room="+room, nil, &at)); err != nil {
		return err
	}
	if strings.HasPrefix(at.Room.Host, h.Name+"#") {
		return nil
	}
	return h.Admin(ctx, "/v1/move", map[string]string{"room": room, "to": h.Name}, nil)
}

// latency alternates requests with and without a message, in otherwise idle rooms.
func (m *messageRun) latency(ctx context.Context) error {
	var input []float64
	oneWay, roundTrip := map[string][]float64{}, map[string][]float64{}
	for range 200 {
		for kind, player := range m.players {
			var took rooms.Latency
			response, err := player.Request(ctx, []byte(kind+"/to-0"))
			if err != nil {
				return err
			}
			if err := json.Unmarshal(response, &took); err != nil {
				return err
			}
			oneWay[kind] = append(oneWay[kind], ms(took.OneWay))
			roundTrip[kind] = append(roundTrip[kind], ms(took.RoundTrip))
		}
		began := time.Now()
		if _, err := m.players["journaled"].Request(ctx, nil); err != nil {
			return err
		}
		input = append(input, ms(time.Since(began)))
	}
	const beside = "response to a journaled input"
	m.add("a message between journaled rooms, beside a journaled input's response: p50, ms", median(oneWay["journaled"])).
		by(beside, median(input))
	m.add("- until its reply", median(roundTrip["journaled"])).by(beside, median(input))
	m.add("a message between checkpointed rooms: p50, ms", median(oneWay["checkpointed"])).by(beside, median(input))
	m.add("- until its reply, checkpointed", median(roundTrip["checkpointed"])).by(beside, median(input))
	return nil
}

func (m *messageRun) throughput(ctx context.Context) error {
	messages, err := m.cost(ctx, 10_000, func(to string) rooms.CallRun { return rooms.CallRun{To: to} })
	if err != nil {
		return err
	}
	tasks, err := m.cost(ctx, 1000, func(to string) rooms.CallRun {
		return rooms.CallRun{URL: m.cluster.Hosts[1].Ops("/api/v1/rooms/" + to + "/commands")}
	})
	if err != nil {
		return err
	}
	m.add("a call between journaled rooms, beside a task that calls the backend API: us of CPU, with Redis", messages).
		by("tasks", tasks)
	return nil
}

// cost returns the CPU time of the hosts and Redis per call, in microseconds.
func (m *messageRun) cost(ctx context.Context, calls int, runFor func(to string) rooms.CallRun) (us float64, err error) {
	used := measureCPU(append([]*cluster.Process{m.cluster.Redis}, m.cluster.Hosts...))
	for n := 0; n < roomPairs && err == nil; n++ {
		run := runFor(fmt.Sprint("journaled/to-", n))
		run.Calls, run.Window = calls, callsInFlight
		err = m.cluster.Command(ctx, fmt.Sprint("journaled/from-", n), run, nil)
	}
	for n := 0; n < roomPairs && err == nil; n++ {
		err = m.await(ctx, fmt.Sprint("journaled/from-", n), calls)
	}
	cpu, cpuErr := used()
	return float64(cpu[0].Microseconds()) / float64(roomPairs*calls), cmp.Or(err, cpuErr)
}

// await waits until a room has completed its run.
func (m *messageRun) await(ctx context.Context, room string, calls int) error {
	for done := 0; done < calls; {
		if err := cmp.Or(cluster.Sleep(ctx, 50*time.Millisecond), m.cluster.Command(ctx, room, rooms.CallRun{}, &done)); err != nil {
			return err
		}
	}
	return nil
}

// largeTarget measures what messages make a large checkpointed room write.
func (m *messageRun) largeTarget(ctx context.Context) error {
	const room, calls, series = "large/to", 5000, "limpet_checkpoint_stored_bytes_total"
	if err := m.place(ctx, room, 1); err != nil {
		return err
	}
	before, err := system.Scrape(m.cluster.Hosts[1].Ops("/metrics"))
	began := time.Now()
	for n := 0; n < roomPairs && err == nil; n++ {
		err = m.cluster.Command(ctx, fmt.Sprint("journaled/from-", n), rooms.CallRun{To: room, Calls: calls, Window: 2 * callsInFlight}, nil)
	}
	for n := 0; n < roomPairs && err == nil; n++ {
		err = m.await(ctx, fmt.Sprint("journaled/from-", n), calls)
	}
	seconds := time.Since(began).Seconds()
	after, errAfter := system.Scrape(m.cluster.Hosts[1].Ops("/metrics"))
	m.add(fmt.Sprintf("a checkpointed room of %d rows: messages per second", rooms.LargeRows), roomPairs*calls/seconds)
	m.add("- checkpoints, MB/s", (after[series]-before[series])/seconds/1e6)
	return cmp.Or(err, errAfter)
}

// pastSenders compares a room that has had one sender with the same room after many.
func (m *messageRun) pastSenders(ctx context.Context) error {
	const hub, driver = "checkpointed/to-1", "journaled/from-1"
	var saved [2]struct{ Bytes float64 }
	for i, calls := range []int{1, m.senders} {
		m.progress.line("senders: %d", calls)
		run := rooms.CallRun{Calls: calls, Window: 200, To: hub, Through: fmt.Sprintf("sender/s%d-", i)}
		if err := m.cluster.Command(ctx, driver, run, nil); err != nil {
			return err
		}
		if err := m.await(ctx, driver, calls); err != nil {
			return err
		}
		if err := cmp.Or(cluster.Sleep(ctx, 10*time.Second), m.cluster.Hosts[1].Admin(ctx, "/v1/saved/room?room="+hub, nil, &saved[i])); err != nil {
			return err
		}
	}
	const series = `limpet_messages_senders{kind="checkpointed"}`
	metrics, err := system.Scrape(m.cluster.Hosts[1].Ops("/metrics"))
	remembered, ok := metrics[series]
	if !ok {
		return cmp.Or(err, errors.New("the host does not export "+series))
	}
	m.add(fmt.Sprintf("10 s after %d senders: those that the room remembers", m.senders), remembered)
	m.add("- bytes that its checkpoint has grown by", saved[1].Bytes-saved[0].Bytes)
	return nil
}
