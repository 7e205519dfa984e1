//go:build linux

package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/world"
)

// The chart's default numbers of pods.
const hosts, gateways = 3, 2

const (
	chart    = "deploy/helm"
	redisURL = "redis://" + controlPlane + ":6379/0"
)

// values has the arguments cluster secret, token, bucket and backup key. The pods share a small machine, so they ask for little,
// and do not shed players when its CPUs are busy.
const values = `
image: mygame:v1
secret: { clusterKey: %q, opsTokens: "destroy %s test", redisURL: "` + redisURL + `", backupKey: %[4]q }
backup: { to: %[3]q, storage: "0" }
hosts:
  drainDeadline: 30
  resources: { requests: { cpu: 100m, memory: 256Mi } }
  env: { LIMPET_MAX_CPU: 0, LIMPET_BACKUP_EVERY: 5s }
gateways:
  guests: true
  trustedProxies: 10.0.0.0/8
  drainSpread: 3
  resources: { requests: { cpu: 100m, memory: 256Mi } }
  env: { LIMPET_MAX_CPU: 0 }
`

// game is the Helm release, and what it depends on.
type game struct {
	redis            *cluster.Process
	bucket           string // as for --backup-to
	token, backupKey string
	url              string   // of the gateways' Service
	revisions        []string // the tags of the release's revisions, from the first
	players          *world.Players
	guests           []world.Guest // of all steps
}

func inDir(name string) string { return filepath.Join(*dir, name) }

func newGame(ctx context.Context) (*game, error) {
	key, err := remote.NewKey()
	if err != nil {
		return nil, err
	}
	storage, err := cluster.LaunchS3At(ctx, *dir, controlPlane+":9000")
	if err != nil {
		return nil, err
	}
	g := &game{bucket: storage.URL("world"), token: rand.Text(), backupKey: key.Text()}
	return g, errors.Join(g.startRedis(ctx), os.WriteFile(inDir("token"), []byte(g.token), 0o600), os.Setenv("LIMPET_OPS_TOKEN_FILE", inDir("token")),
		os.WriteFile(inDir("game.yaml"), fmt.Appendf(nil, values, rand.Text()+rand.Text(), g.token, g.bucket, g.backupKey), 0o600))
}

// startRedis starts an empty Redis.
func (g *game) startRedis(ctx context.Context) error {
	data, err := os.MkdirTemp(*dir, "redis-")
	if err == nil {
		g.redis, err = cluster.LaunchRedis(ctx, data, controlPlane)
	}
	return err
}

func (g *game) install(ctx context.Context) error {
	if err := operate(ctx, "helm", "install", "limpet", chart, "--create-namespace", "--values", inDir("game.yaml")); err != nil {
		return err
	}
	g.revisions = []string{"v1"}
	var service struct{ Spec struct{ ClusterIP string } }
	if err := get(ctx, "/api/v1/namespaces/"+namespace+"/services/limpet-gateways", &service); err != nil {
		return err
	}
	g.url = "ws://" + service.Spec.ClusterIP + "/"
	if err := g.awaitSettled(ctx); err != nil {
		return err
	}
	return g.whileTrading(ctx, step{run: func(*game, context.Context) error { return nil }})
}

// tag returns the build that the release asks for.
func (g *game) tag() string { return g.revisions[len(g.revisions)-1] }

// whileTrading runs a step among new players, who must all play on after it. Then it audits the items of all players so far.
func (g *game) whileTrading(ctx context.Context, s step) error {
	if err := g.admitPlayers(ctx); err != nil {
		return err
	}
	if err := s.run(g, ctx); err != nil {
		return err
	}
	if err := errors.Join(g.awaitTrades(ctx), g.players.Stop()); err != nil {
		return err
	}
	books, err := g.books(ctx, world.Audit)
	if err != nil {
		return err
	}
	for _, guest := range g.guests {
		if _, stored := books.Profiles[guest.User]; !stored {
			return fmt.Errorf("%s has lost her profile", guest.User)
		}
	}
	log.Printf("after %d more trades, %d players hold the %+v that the game has issued", g.players.Trades.Load(), len(books.Profiles), books.Held)
	return nil
}

// admitPlayers returns once new players are trading.
func (g *game) admitPlayers(ctx context.Context) error {
	err := await(ctx, "players join", func() (err error) { // kube-proxy learns of ready pods a moment after the API server
		g.players, err = world.Play(ctx, g.url, *bots)
		return err
	})
	if err != nil {
		return err
	}
	g.guests = append(g.guests, g.players.Guests...)
	return g.awaitTrades(ctx)
}

func (g *game) awaitTrades(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return g.players.AwaitTrades(ctx)
}

// admin returns a client of the ready gateways.
func (g *game) admin(ctx context.Context) (*admin.Client, error) {
	pods, err := listPods(ctx)
	client := &admin.Client{Token: g.token}
	for _, p := range pods {
		if !p.isHost && p.ready {
			client.URLs = append(client.URLs, "http://"+p.ip+":7412")
		}
	}
	if err == nil && client.URLs == nil {
		err = errors.New("no gateway is ready")
	}
	return client, err
}

// books calls world.Count or world.Audit for the cluster.
func (g *game) books(ctx context.Context, read func(context.Context, string, *cluster.Server) (world.Books, error)) (world.Books, error) {
	client, err := g.admin(ctx)
	if err != nil {
		return world.Books{}, err
	}
	return read(ctx, inDir("v1"), &cluster.Server{OpsURL: client.URLs[0]})
}

func (g *game) overview(ctx context.Context) (api.Overview, error) {
	client, err := g.admin(ctx)
	if err != nil {
		return api.Overview{}, err
	}
	return admin.GetCluster.Call(ctx, client, api.ClusterRequest{Rooms: 1})
}

// awaitSettled waits until all pods are ready with the release's build, and form one cluster.
func (g *game) awaitSettled(ctx context.Context) error {
	var pods []pod
	err := await(ctx, "all pods run "+g.tag(), func() (err error) {
		if pods, err = listPods(ctx); err != nil {
			return err
		}
		if len(pods) != hosts+gateways || slices.ContainsFunc(pods, func(p pod) bool { return !p.ready || p.tag != g.tag() }) {
			return fmt.Errorf("the pods are %+v", pods)
		}
		all, err := g.overview(ctx)
		if err == nil && (len(all.Hosts) != hosts || len(all.Gateways) != gateways || len(all.Missing) > 0) {
			err = fmt.Errorf("%d hosts and %d gateways respond, and %d do not", len(all.Hosts), len(all.Gateways), len(all.Missing))
		}
		return err
	})
	if i := slices.IndexFunc(pods, func(p pod) bool { return p.restarts > 0 }); err == nil && i >= 0 {
		return fmt.Errorf("%s has crashed, or Kubernetes has killed it", pods[i].name)
	}
	return err
}

// explain adds what an operator would look at to the error of a step. The commands print their own errors.
func (g *game) explain(ctx context.Context, name string, err error) error {
	pods, _ := cluster.Output(ctx, "", "kubectl", "get", "pods", "--namespace", namespace, "--output", "wide")
	client, _ := g.admin(ctx)
	ps, _ := cluster.Output(ctx, "", inDir("v1"), "ps", "--ops", strings.Join(client.URLs, ","))
	return fmt.Errorf("%s: %w\n\n%s\n%.4000s", name, err, pods, ps)
}
