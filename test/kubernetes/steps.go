//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/world"
	"github.com/limpet-games/limpet/wire"
)

func (g *game) deploy(ctx context.Context, tag string) error {
	g.revisions = append(g.revisions, tag)
	return operate(ctx, "helm", "upgrade", "limpet", chart, "--values", inDir("game.yaml"), "--set", "image=mygame:"+tag)
}

func (g *game) upgrade(ctx context.Context) error {
	if err := g.deploy(ctx, "v2"); err != nil {
		return err
	}
	return g.awaitSettled(ctx)
}

// lossyUpgrade leaves the release stuck, as it would be until an operator acts.
func (g *game) lossyUpgrade(ctx context.Context) error {
	if err := g.deploy(ctx, "v3"); err != nil {
		return err
	}
	var pods []pod
	isLossy := func(p pod) bool { return p.isHost && p.tag == "v3" }
	gotReady := func() bool { return slices.ContainsFunc(pods, func(p pod) bool { return isLossy(p) && p.ready }) }
	err := await(ctx, "ps reports the refusal, and the gateways are replaced", func() (err error) {
		if pods, err = listPods(ctx); err != nil || gotReady() {
			return err
		}
		if slices.ContainsFunc(pods, func(p pod) bool { return !p.isHost && (!p.ready || p.tag != "v3") }) {
			return fmt.Errorf("the pods are %+v", pods)
		}
		return errors.Join(g.checkRefusal(ctx), checkEvents(ctx))
	})
	if err == nil && !gotReady() {
		err = g.awaitTrades(ctx)
	}
	if err == nil {
		pods, err = listPods(ctx)
	}
	old := slices.DeleteFunc(slices.Clone(pods), func(p pod) bool { return !p.isHost || isLossy(p) || !p.ready })
	killed := slices.ContainsFunc(pods, func(p pod) bool { return p.restarts > 0 })
	if err == nil && (gotReady() || killed || len(old) != hosts-1) {
		return fmt.Errorf("want one host of v3 that waits, and the others as they were: the pods are %+v", pods)
	}
	return err
}

// checkRefusal returns an error unless a problem names the field that would be lost.
func (g *game) checkRefusal(ctx context.Context) error {
	client, err := g.admin(ctx)
	if err != nil {
		return err
	}
	health, err := admin.GetHealth.Call(ctx, client, admin.Nothing{})
	i := slices.IndexFunc(health.Problems, func(p api.Problem) bool { return p.Code == "build_refused" && strings.Contains(p.Detail, "Items") })
	if err != nil || i < 0 {
		return errors.Join(err, fmt.Errorf("the problems are %+v", health.Problems))
	}
	log.Printf("ps says: %s: %s\n%s", health.Problems[i].Title, health.Problems[i].Detail, health.Problems[i].Do)
	return nil
}

// checkEvents returns an error unless an event, which kubectl describe shows, names the field that would be lost.
func checkEvents(ctx context.Context) error {
	var events struct{ Items []struct{ Message string } }
	if err := get(ctx, "/api/v1/namespaces/"+namespace+"/events?fieldSelector=reason=Unhealthy", &events); err != nil {
		return err
	}
	for _, e := range events.Items {
		if strings.Contains(e.Message, "Items") {
			log.Printf("kubectl describe says: %s", e.Message)
			return nil
		}
	}
	return fmt.Errorf("the events of the probes are %+v", events.Items)
}

func (g *game) rollback(ctx context.Context) error {
	if len(g.revisions) < 2 {
		return errors.New("this step needs upgrade or lossy before it")
	}
	g.revisions = append(g.revisions, g.revisions[len(g.revisions)-2])
	if err := operate(ctx, "helm", "rollback", "limpet"); err != nil {
		return err
	}
	return g.awaitSettled(ctx)
}

// busiestNode returns the node of the host with the most rooms.
func (g *game) busiestNode(ctx context.Context) (string, error) {
	all, err := g.overview(ctx)
	if err != nil {
		return "", err
	}
	pods, err := listPods(ctx)
	if err != nil || len(all.Hosts) == 0 {
		return "", errors.Join(err, errors.New("found no host"))
	}
	busiest := slices.MaxFunc(all.Hosts, func(a, b api.NodeReport) int { return a.RoomCount - b.RoomCount })
	i := slices.IndexFunc(pods, func(p pod) bool { return p.name == busiest.Name })
	if i < 0 || busiest.RoomCount == 0 {
		return "", fmt.Errorf("no pod has rooms: %+v", pods)
	}
	return pods[i].node, nil
}

func (g *game) drain(ctx context.Context) error {
	node, err := g.busiestNode(ctx)
	if err != nil {
		return err
	}
	if err := operate(ctx, "kubectl", "drain", node, "--delete-emptydir-data"); err != nil {
		return err
	}
	if err := g.awaitSettled(ctx); err != nil {
		return err
	}
	if err := operate(ctx, "kubectl", "uncordon", node); err != nil {
		return err
	}
	return g.spread(ctx)
}

// spread replaces a host and a gateway if all others of their role are on the same node. The chart's constraints must then
// choose the other node.
func (g *game) spread(ctx context.Context) error {
	for _, isHost := range []bool{true, false} {
		for attempt := 0; ; attempt++ {
			pods, err := listPods(ctx)
			if err != nil {
				return err
			}
			pods = slices.DeleteFunc(pods, func(p pod) bool { return p.isHost != isHost })
			if slices.ContainsFunc(pods, func(p pod) bool { return p.node != pods[0].node }) {
				break
			}
			if attempt > 0 {
				return fmt.Errorf("the pods do not spread over the nodes: %+v", pods)
			}
			if err := operate(ctx, "kubectl", "delete", "pod", pods[0].name); err != nil {
				return err
			}
			if err := g.awaitSettled(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// cutOff takes a node's link down. Its pods run on, and Kubernetes still sends players to its gateway for most of a minute.
func (g *game) cutOff(ctx context.Context) error {
	if err := g.spread(ctx); err != nil {
		return err
	}
	node, err := g.busiestNode(ctx)
	if err != nil {
		return err
	}
	log.Println("cutting off", node)
	if _, err := cluster.Output(ctx, "", "ip", "link", "set", node, "down"); err != nil {
		return err
	}
	cut := time.Now()
	if err := g.awaitTrades(ctx); err != nil {
		return err
	}
	log.Printf("all players have traded again after %v", time.Since(cut).Round(time.Second))
	if err := operate(ctx, "kubectl", "wait", "--for", "condition=Ready=Unknown", "node/"+node, "--timeout", patience.String()); err != nil {
		return err
	}
	if _, err := cluster.Output(ctx, "", "ip", "link", "set", node, "up"); err != nil {
		return err
	}
	if err := operate(ctx, "kubectl", "wait", "--for", "condition=Ready", "node/"+node, "--timeout", patience.String()); err != nil {
		return err
	}
	return g.awaitSettled(ctx)
}

// awaitBackup waits for a backup of the present, or later.
func (g *game) awaitBackup(ctx context.Context) error {
	now := time.Now()
	return await(ctx, "a host makes a backup", func() error {
		all, err := g.overview(ctx)
		for _, host := range all.Hosts {
			if b := host.Backups; b != nil && b.Remote != nil && b.Remote.Last.After(now) && b.Remote.RoomsCopied.After(now) {
				return nil
			}
		}
		return errors.Join(err, errors.New("no host reports a newer one"))
	})
}

// restore follows the manual, with a backup that was made during trading.
func (g *game) restore(ctx context.Context) error {
	before, err := g.books(ctx, world.Count)
	if err != nil {
		return err
	}
	if err := errors.Join(g.awaitBackup(ctx), g.awaitTrades(ctx)); err != nil {
		return err
	}
	log.Print("Redis is lost")
	g.redis.Signal(syscall.SIGKILL)
	if err := g.refill(ctx); err != nil {
		return err
	}
	if err := errors.Join(g.awaitTrades(ctx), g.players.Stop()); err != nil { // nobody has lost a room or a response
		return err
	}
	after, err := g.books(ctx, world.Audit)
	if err != nil {
		return err
	}
	if after.Issued.Shells < before.Issued.Shells || after.Issued.Pearls < before.Issued.Pearls {
		return fmt.Errorf("the game has issued %+v, but had issued %+v before its last backup", after.Issued, before.Issued)
	}
	if err := g.checkReturns(ctx, g.players.Guests[0]); err != nil {
		return err
	}
	if err := g.admitPlayers(ctx); err != nil {
		return err
	}
	return g.awaitBackup(ctx)
}

// refill starts an empty Redis, and restores the newest backup into it from a host's pod.
func (g *game) refill(ctx context.Context) error {
	if err := g.startRedis(ctx); err != nil {
		return err
	}
	if err := operate(ctx, "kubectl", "exec", "limpet-hosts-0", "--", "/usr/local/bin/limpet", "restore"); err != nil {
		return err
	}
	return g.awaitSettled(ctx)
}

// checkReturns returns an error unless a guest gets her own profile again.
func (g *game) checkReturns(ctx context.Context, guest world.Guest) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	c, err := client.Dial(ctx, client.Config{URLs: []string{g.url}, Guest: guest.Token})
	if err != nil {
		return err
	}
	defer c.Close()
	var profile world.Profile
	return await(ctx, "a guest is back in her profile", func() error {
		room, err := c.Find(ctx, "profile", wire.Filter{}, nil)
		if err != nil {
			return err
		}
		return room.Await(ctx, &profile, func() bool { return profile.Card.User == guest.User })
	})
}
