//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// runUnchanged makes n rollouts with the default settings, between two builds of the same code. The servers share them.
func runUnchanged(ctx context.Context, limpet, dir string, n int) error {
	builds := [2]string{filepath.Join(dir, "second"), filepath.Join(dir, "first")}
	var passed atomic.Int32
	var all sync.WaitGroup
	errs := make([]error, min(n, *parallel))
	for i := range errs {
		s := &server{limpet: limpet, first: builds[1], dir: filepath.Join(dir, fmt.Sprint("server-", i+1))}
		rollouts := func() error {
			for turn, next := i, 0; turn < n && ctx.Err() == nil; turn += len(errs) {
				if s.reloadUnchanged(ctx, builds[next]) {
					passed.Add(1)
					next = 1 - next
				}
			}
			return nil
		}
		all.Go(func() {
			if errs[i] = os.Mkdir(s.dir, 0o755); errs[i] == nil {
				lost, err := s.underLoad(ctx, rollouts)
				errs[i] = errors.Join(lost, err)
			}
		})
	}
	all.Wait()
	fmt.Printf("%d of %d rollouts passed\n", passed.Load(), n)
	if int(passed.Load()) < n {
		errs = append(errs, errors.New("not all rollouts passed"))
	}
	return errors.Join(errs...)
}

// reloadUnchanged prints the outcome of one rollout, and reports whether it has had a canary and passed.
func (s *server) reloadUnchanged(ctx context.Context, build string) bool {
	began := time.Now()
	out, err := s.run(ctx, "rollout", build+"/game")
	canaries := strings.Count(string(out), " is the canary")
	if err == nil && canaries == 0 {
		err = errors.New("there was no canary")
	}
	verdict, text := "ok", fmt.Sprintf("canaries: %d, of which short of CPU: %d", canaries, strings.Count(string(out), "no verdict on "))
	if err != nil {
		verdict, text = "FAILED", err.Error()
	}
	fmt.Printf("%-6s %s %3.0f s  %s\n", verdict, filepath.Base(s.dir), time.Since(began).Seconds(), text)
	return err == nil
}
