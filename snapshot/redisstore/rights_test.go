//go:build integration

package redisstore

import (
	"fmt"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/support/wait"
)

// keyspace62 are commands that Redis 6.2 counts to keyspace alone, and later versions
// to connection.
var keyspace62 = []string{"-select", "-wait", "-asking", "-readonly", "-readwrite"}

// documentedUser makes the user of docs/operations/redis.md on servers, with the rights that it
// would have in Redis 6.2, and gives its part of a URL.
func documentedUser(t *testing.T, servers ...*storetest.Redis) (userinfo string) {
	t.Helper()
	text, err := os.ReadFile("../../docs/operations/redis.md")
	if err != nil {
		t.Fatal(err)
	}
	line := regexp.MustCompile(`(?m)^    ACL SETUSER limpet .*>PASSWORD.*$`).FindString(string(text))
	if line == "" {
		t.Fatal("docs/operations/redis.md has no ACL SETUSER line")
	}
	var args []any
	for word := range strings.FieldsSeq(line) {
		args = append(args, word)
		if strings.HasPrefix(word, "+@") { // a right that has a word of its own comes after all categories
			for _, c := range keyspace62 {
				args = append(args, c)
			}
		}
	}
	for _, r := range servers {
		c := redis.NewClient(&redis.Options{Addr: r.Addr})
		defer c.Close()
		if err := c.Do(wait.Context(t), args...).Err(); err != nil {
			t.Fatal(err)
		}
	}
	return "limpet:PASSWORD@"
}

// dialLimited opens a store with a prefix that the documented user may use.
func dialLimited(t *testing.T, url string) *Store {
	t.Helper()
	s, err := New(url, Config{Prefix: "limpet-" + prefixOf(t)})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// The documented rights are enough: for all of the contract in TestContract, in a
// Cluster that moves slots in TestSlotsThatMove, and here with replicas.
func TestRightsWithReplicas(t *testing.T) {
	url, primary := storetest.StartRedis(t, "--appendonly", "yes", "--repl-diskless-sync-delay", "0")
	host, port, _ := net.SplitHostPort(primary.Addr)
	_, replica := storetest.StartRedis(t, "--replicaof", host+" "+port)
	s := dialLimited(t, strings.Replace(url, "//", "//"+documentedUser(t, primary, replica), 1)+"/3?wait_replicas=1")
	defer s.Shut()
	wait.For(t, "the replica to follow", func() error {
		if warnings, err := s.Inspect(wait.Context(t)); err != nil || len(warnings) > 0 {
			return fmt.Errorf("%q, %w", warnings, err)
		}
		if n, err := s.client.Do(wait.Context(t), "wait", 1, 500).Int(); err != nil || n < 1 {
			return fmt.Errorf("%d replicas, %w", n, err)
		}
		return nil
	})
	c := made(t, s, "k/a", 7)
	wait.For(t, "a save that the replica confirms", func() error { return trySave(t, s, c, 1, big) })
	if page, _, err := s.List(wait.Context(t), "", 1000); err != nil || len(page) != 1 {
		t.Error(page, err)
	}
}
