package redisstore

import (
	"context"
	"errors"
	"maps"

	"github.com/redis/go-redis/v9"
)

// ErrVolatile means that Redis would lose confirmed writes in a crash. It is returned wrapped.
var ErrVolatile = errors.New("a crash can lose confirmed writes")

// volatileRemedy is for a new store with ErrVolatile. CONFIG SET would overwrite a file that Redis has not loaded.
const volatileRemedy = "restart it with appendonly yes and appendfsync always in its configuration, and without no-appendfsync-on-rewrite; " +
	"if it is durable in another way, or the data may be lost, add assume_durable=true to the URL"

// crashFlaw says why a crash of a primary would lose confirmed writes, or returns "". A primary needs an append-only file, and
// must sync it before each reply unless it has a replica.
//
// Silence proves nothing. Managed services hide their settings, and run their replicas so that they need no file.
func crashFlaw(info map[string]string) string {
	isAlone := info["connected_slaves"] == "0"
	switch sync := info["appendfsync"]; {
	case info["appendonly"] == "no": // after a crash it would return empty, and its replicas would follow it
		return "has no append-only file"
	case !isAlone:
		return ""
	case info["aof_enabled"] == "0":
		return "has neither an append-only file nor a replica"
	case sync != "" && sync != "always":
		return "has appendfsync " + sync + " and no replica"
	case info["no-appendfsync-on-rewrite"] == "yes":
		return "has no-appendfsync-on-rewrite yes and no replica"
	}
	return ""
}

// durabilityInfo returns the fields of INFO about persistence and replication, and the settings of the append-only file, as far as
// the server tells them.
func durabilityInfo(ctx context.Context, node redis.UniversalClient) (map[string]string, error) {
	p := node.Pipeline()
	persistence, replication, settings := p.Info(ctx, "persistence"), p.Info(ctx, "replication"), p.ConfigGet(ctx, "*append*")
	if _, err := p.Exec(ctx); err != nil && !withheld(err) {
		return nil, err
	}
	if err := settings.Err(); err != nil && !withheld(err) {
		return nil, err
	}
	info := parseInfo(persistence.Val() + "\n" + replication.Val())
	maps.Copy(info, settings.Val())
	return info, nil
}

// withheld reports whether a server works, but does not answer a command.
func withheld(err error) bool { return forbidden(err) || unexplained(err) }
