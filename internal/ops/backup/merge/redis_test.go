//go:build integration

package merge

import (
	"testing"

	"github.com/limpet-games/limpet/snapshot/redisstore"
	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/support/wait"
)

func TestRedis(t *testing.T) {
	url, _ := storetest.StartRedis(t, "--appendonly", "yes")
	store, _, err := redisstore.OpenTarget(wait.Context(t), url, redisstore.Config{})
	must(t, err)
	defer func() { must(t, store.Shut()) }()
	testStore(t, store)
}
