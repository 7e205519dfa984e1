//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/kinds/match"
	"github.com/limpet-games/limpet/wire"
)

// scorer is a web service that takes each report once, by its key. It is no better than others: now and then it is
// away, or takes a report and does not say so. It turns one report away twice at most: each time doubles the wait.
type scorer struct {
	*httptest.Server
	mu      sync.Mutex
	asked   int
	refused map[string]int                     // by key
	matches map[string]map[string]match.Report // by match and key
}

func startScorer(t *testing.T) *scorer {
	s := &scorer{refused: map[string]int{}, matches: map[string]map[string]match.Report{}}
	s.Server = httptest.NewServer(s)
	t.Cleanup(s.Close)
	return s
}

func (s *scorer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var report match.Report
	if err := json.NewDecoder(r.Body).Decode(&report); err != nil {
		return // its host was killed
	}
	mood, key := rand.IntN(6), r.Header.Get("Idempotency-Key")
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.asked++; mood == 0 && s.refused[key] < 2 {
		s.refused[key]++
		http.Error(w, "away", http.StatusServiceUnavailable)
		return
	}
	if s.matches[report.Match] == nil {
		s.matches[report.Match] = map[string]match.Report{}
	}
	s.matches[report.Match][key] = report
	if mood == 1 {
		panic(http.ErrAbortHandler)
	}
}

// wrong says what the service has not heard of a match exactly once. It returns "" if there is nothing.
func (s *scorer) wrong(name string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	heard, most, over := map[int]int{}, 0, false
	for _, r := range s.matches[name] {
		heard[r.Reports]++
		if r.Over {
			most, over = r.Reports, true
		}
	}
	if !over || len(heard) != most || len(s.matches[name]) != most {
		return fmt.Sprintf("%s: over %v, %d reports, by number %v", name, over, most, heard)
	}
	return ""
}

// wantAll waits until the service has heard all of the matches, and wants that it heard nothing twice.
func (s *scorer) wantAll(ctx context.Context, t *testing.T, names []string) {
	t.Helper()
	began := time.Now()
	for _, name := range names {
		for s.wrong(name) != "" {
			if ctx.Err() != nil || time.Since(began) > time.Minute {
				t.Fatalf("after %s the service has not heard all once: %s", time.Since(began), s.wrong(name))
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	reports := 0
	for _, m := range s.matches {
		reports += len(m)
	}
	t.Logf("%d matches with %d reports, posted %d times; the last was there after %s", len(names), reports, s.asked,
		time.Since(began).Round(time.Millisecond))
	if len(names) == 0 {
		t.Error("no match was played")
	}
}

// playMatches plays matches until ctx ends, one after the other in each of some places, and returns their names.
func playMatches(ctx context.Context, t *testing.T, urls []string, kind string, places int) (names []string) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	for place := range places {
		wg.Go(func() {
			c, err := client.Dial(ctx, client.Config{URLs: urls})
			if err != nil {
				t.Errorf("dial: %v", err)
				return
			}
			defer c.Close()
			for n := 0; ctx.Err() == nil; n++ {
				name := fmt.Sprintf("%d-%d", place, n)
				if err := playMatch(t.Context(), c, kind, name, 1+rand.IntN(12)); err != nil {
					t.Errorf("%s/%s: %v", kind, name, err)
					return
				}
				mu.Lock()
				names = append(names, kind+"/"+name)
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	return names
}

// playMatch plays a match to its end.
func playMatch(ctx context.Context, c *client.Client, kind, name string, moves int) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	r, err := c.Join(ctx, wire.ModeJoinOrCreate, kind, name, nil)
	if err != nil {
		return err
	}
	for range moves {
		if _, err := r.Send([]byte("move")); err != nil {
			return err
		}
		time.Sleep(100 * time.Millisecond) // it is a pace, not a wait
	}
	if _, err := r.Send([]byte("end")); err != nil {
		return err
	}
	for r.Status().Over == nil {
		if ctx.Err() != nil {
			return fmt.Errorf("the match did not end: %+v", r.Status())
		}
		time.Sleep(10 * time.Millisecond)
	}
	return nil
}
