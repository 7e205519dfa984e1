//go:build linux

// Command kubernetes installs the world template with the Helm chart, and takes it through an operator's days while bots
// trade. After each step, the items must add up. The script run starts it inside the cluster's namespaces; see README.md.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/world"
)

var (
	dir       = flag.String("dir", "", "the folder for the images and the logs")
	buildOnly = flag.Bool("build", false, "build the images, which needs the network, and exit")
	bots      = flag.Int("bots", 12, "new players in each step")
)

// builds are the game's images, by tag. The last stores the inventory under another name, and so would empty it.
var builds = map[string][]world.Edit{
	"v1": nil,
	"v2": {addsField},
	"v3": {addsField, world.Replace("profile.go", "Items  Items", "Items Items `cbor:\"Bag\"`")},
}

var addsField = world.Replace("profile.go", "Log    []Line", "Log []Line\nTitle string")

// A step is something that happens to the cluster while bots trade.
type step struct {
	name, about string
	run         func(*game, context.Context) error
}

var steps = []step{
	{"upgrade", "a good upgrade replaces all pods", (*game).upgrade},
	{"lossy", "a build that would lose data gets no room", (*game).lossyUpgrade},
	{"rollback", "helm rollback returns to the previous build", (*game).rollback},
	{"drain", "kubectl drain empties a node", (*game).drain},
	{"cut", "a node is cut off, and returns", (*game).cutOff},
	{"restore", "Redis is lost, and restored from the bucket", (*game).restore},
}

func main() {
	flag.Parse()
	log.SetFlags(log.Ltime)
	for _, name := range flag.Args() {
		if name != "chart" && name != "install" && !slices.ContainsFunc(steps, func(s step) bool { return s.name == name }) {
			log.Fatalf("kubernetes: no step is named %s", name)
		}
	}
	run := play
	if *buildOnly {
		run = build
	}
	if err := run(context.Background()); err != nil {
		log.Fatal("kubernetes: ", err)
	}
}

// build leaves an executable TAG and an image TAG.tar of each build.
func build(ctx context.Context) error {
	limpet, err := cluster.Program(ctx, *dir, "cmd/limpet")
	if err != nil {
		return err
	}
	for tag, edits := range builds {
		executable, err := world.Build(ctx, *dir, tag, edits...)
		if err != nil {
			return err
		}
		_, err = cluster.Output(ctx, filepath.Join(*dir, "mygame"), limpet, "build", "--pages", "none", "--tag", tag,
			"--image", "--platform", "linux/"+runtime.GOARCH, "-o", executable+".tar")
		if err != nil {
			return err
		}
	}
	return nil
}

func play(ctx context.Context) error {
	if err := serveDNS(); err != nil {
		return err
	}
	g, err := newGame(ctx)
	if err != nil {
		return err
	}
	fmt.Println("=== helm install")
	if err := g.install(ctx); err != nil {
		return g.explain(ctx, "install", err)
	}
	for _, s := range steps {
		if flag.NArg() > 0 && !slices.Contains(flag.Args(), s.name) {
			continue
		}
		fmt.Println("===", s.about)
		began := time.Now()
		if err := g.whileTrading(ctx, s); err != nil {
			return g.explain(ctx, s.name, err)
		}
		log.Printf("the step took %v", time.Since(began).Round(time.Second))
	}
	return nil
}
