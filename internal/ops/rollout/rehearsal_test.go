package rollout

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/base/state/loss"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/judge"
)

// fixedStore is a Supervisor whose builds serve kind p, and find the same in the store.
type fixedStore struct {
	Supervisor
	found Loaded
}

func (s fixedStore) Load(context.Context, Build) (Loaded, error) { return s.found, nil }

func (fixedStore) Describe(context.Context, Build) (api.Description, error) {
	return api.Description{Kinds: []api.KindDescription{{Kind: "p"}}}, nil
}

func rehearseRollback(t *testing.T, found Loaded, p Policy) error {
	return Rehearsal{Programs: fixedStore{found: found}, RollsBack: true}.Run(t.Context(), p, func(string) {})
}

func TestRollbackDeletesRoomsOnlyWithConsent(t *testing.T) {
	found := Loaded{Expiries: loss.Expiries{}}
	found.Expiries.Add("p/ann", &loss.Expiry{KeepFor: "1s", Overdue: true})
	names := judge.Names(rehearseRollback(t, found, Policy{}))
	if fmt.Sprint(names) != "[expired:p]" {
		t.Errorf("the findings are %v", names)
	}
	if err := rehearseRollback(t, found, Policy{Accept: names}); err != nil {
		t.Error(err)
	}
}

func TestImpossibleRollbackAdvisesAFixOfTheNewerBuild(t *testing.T) {
	err := rehearseRollback(t, Loaded{Broken: map[string]string{"p/ann": "too new"}}, Policy{})
	if !strings.Contains(fmt.Sprint(err), "a fix of the newer build") {
		t.Errorf("got %v", err)
	}
}

func TestDataStoredDuringTheCanaryStopsTheNextHost(t *testing.T) {
	s := &Server{Supervisor: fixedStore{found: Loaded{Lost: map[string][]string{"p/ann": {"State.Gems"}}}}, latest: "host-1"}
	_, err := s.upgrade(t.Context(), &run{rehearsed: true}, "host-2", api.RestartOrder{})
	if !strings.Contains(fmt.Sprint(err), "State.Gems") {
		t.Errorf("got %v", err)
	}
}
