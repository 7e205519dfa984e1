//go:build limpetnoredis

package host

import (
	"errors"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/snapshot"
)

// This file stands in for store_redis.go and store_inspection.go when limpet dev or limpet test builds a game for SQLite.

var errNoRedis = errors.New("this program was built with the tag limpetnoredis: use limpet dev --redis, or limpet build")

func checkRedisURL(string) error                                     { return errNoRedis }
func (*storeFlags) openRedis(*daemon.Wiring) (snapshot.Store, error) { return nil, errNoRedis }
func (*storeFlags) openStoredRedis() (snapshot.Store, error)         { return nil, errNoRedis }
func (*storeFlags) dangers() []string                                { return nil }
func logRedisClient(zerolog.Logger)                                  {}
func isVolatile(error) bool                                          { return false }
func troubleOf(error) error                                          { return nil }

type inspection struct{}

func (*inspection) joins(*daemon.Cluster)  {}
func (*inspection) check(*health.Findings) {}
