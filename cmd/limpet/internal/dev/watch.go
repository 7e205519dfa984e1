package dev

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/cmd/internal/gobuild"
	"github.com/limpet-games/limpet/cmd/limpet/internal/typescript"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// watch rebuilds and hot-reloads the game whenever its source changes, until ctx is done.
func (c *Cluster) watch(ctx context.Context) {
	for c.sources.changed(ctx) {
		began := time.Now()
		program, err := c.rebuild(ctx)
		c.news.change(func(n *notice) { n.Build = buildOutput(err) })
		sum := sumFile(program)
		same := err == nil && sum == c.plays
		if err == nil && !same {
			c.advice.forget() // which rooms the last build could not run
			err = c.renew(ctx, program)
		}
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			c.out.Event("dev", "%v; the previous build keeps running", err)
		case same:
			c.out.Event("dev", "the build is unchanged; no reload needed")
		default:
			c.plays = sum
			c.out.Event("dev", "hot reload took %.1f s: the new build plays", time.Since(began).Seconds())
			c.writeTypes(ctx, []string{program})
			c.checkVisibility(ctx, []string{program})
			c.vet(ctx)
			c.printFindings()
		}
	}
}

// rebuild builds the game after a change, and updates the set of watched files.
func (c *Cluster) rebuild(ctx context.Context) (program string, err error) {
	var finding sync.WaitGroup
	defer finding.Wait()
	finding.Go(func() { c.sources.find(ctx) }) // concurrently, so that changes saved during the build are noticed
	return c.build(ctx)
}

// buildOutput returns the output of a build that failed or does not run.
func buildOutput(err error) string {
	if e, ok := errors.AsType[*buildError](err); ok {
		return e.report
	}
	return ""
}

// build builds the game and returns its program.
func (c *Cluster) build(ctx context.Context) (program string, err error) {
	goflags, tags := gobuild.UserFlags(ctx), []string{gobuild.Dev}
	if c.cfg.Redis == "" {
		tags = append(tags, gobuild.NoRedis)
	}
	env, flags := gobuild.Env(), gobuild.Flags(goflags)
	switch {
	case c.cfg.Debug:
		flags = debugFlags(ctx, c.cfg.Roomd)
	case c.cfg.Watch:
		flags = append(flags, "-buildvcs=false")
	}
	flags = append(flags, gobuild.Tags(goflags, tags...))
	if !c.cfg.Watch {
		return compile(ctx, c.cfg.Roomd, c.path("bin"), c.out, env, flags)
	}
	next := c.path("bin", "next")
	program, err = compile(ctx, c.cfg.Roomd, next, c.out, env, flags)
	if err != nil {
		return "", err
	}
	if err := c.tryOut(ctx, program); err != nil || filepath.Dir(program) != next || c.cfg.migrates() {
		return program, err
	}
	plays := c.path("bin", filepath.Base(program))
	return plays, os.Rename(program, plays)
}

// tryOut checks that hosts would start with a program, so that one with invalid kinds does not replace the running
// build.
func (c *Cluster) tryOut(ctx context.Context, program string) error {
	_, err := typescript.Describe(ctx, program)
	refused, ok := errors.AsType[typescript.RefusedError](err)
	if !ok {
		return nil // other failures appear in the hosts' logs
	}
	c.out.Print(refused.Error() + "\n")
	return &buildError{c.cfg.Roomd, "run", refused.Error()}
}

// sumFile returns a file's checksum, or 0 if it cannot be read.
func sumFile(path string) uint64 {
	file, err := os.Open(path)
	if err != nil {
		return 0
	}
	defer file.Close()
	sum := xxhash.New()
	if _, err := io.Copy(sum, file); err != nil {
		return 0
	}
	return sum.Sum64()
}

// renew restarts all hosts in place with the program that build returned, or replaces them.
func (c *Cluster) renew(ctx context.Context, program string) error {
	c.builds.Lock()
	defer c.builds.Unlock()
	if c.cfg.migrates() {
		return c.migrateTo(ctx, program)
	}
	for _, h := range c.mostPlayed(ctx) {
		if h.pid() == 0 {
			continue // it starts with this program
		}
		if err := c.cfg.Restart(ctx, h.Name); err != nil {
			return err
		}
	}
	return nil
}

// mostPlayed returns the hosts in descending order of players, so that most players get the change first.
func (c *Cluster) mostPlayed(ctx context.Context) []*child {
	hosts := slices.Clone(c.currentHosts())
	all, err := admin.GetCluster.Call(ctx, c.operator(), api.ClusterRequest{Rooms: 1})
	if err != nil {
		return hosts // in any order
	}
	members := map[string]int{}
	for _, h := range all.Hosts {
		members[h.Name] = h.Members
	}
	slices.SortStableFunc(hosts, func(a, b *child) int { return members[b.Name] - members[a.Name] })
	return hosts
}
