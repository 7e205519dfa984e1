//go:build integration

package redisstore

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/support/wait"
)

// startSaying starts a stand-in for a Redis that answers everything with one error.
func startSaying(t *testing.T, says string) (url string) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	t.Cleanup(func() {
		_ = ln.Close()
		<-ended
	})
	go func() {
		defer close(ended)
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				for lines := bufio.NewScanner(conn); lines.Scan(); {
					if strings.HasPrefix(lines.Text(), "*") { // a command begins
						if _, err := conn.Write([]byte("-" + says + "\r\n")); err != nil {
							return
						}
					}
				}
			}()
		}
	}()
	return "redis://" + ln.Addr().String()
}

// Each error that comes of a setting names the setting, and no password.
func TestRefusalsAreExplained(t *testing.T) {
	p := newPKI(t, "127.0.0.1")
	secure := startSecure(t, p)
	plain, server := storetest.StartRedis(t)
	_, locked := storetest.StartRedis(t, "--requirepass", "hunter2", "--user", "guest", "on", ">hunter2", "~*", "-@all", "+ping")
	_, mute := storetest.StartRedis(t, "--rename-command", "HELLO", "", "--rename-command", "AUTH", "")
	for _, c := range []struct{ name, url, want string }{
		{"no password", locked.URL(), "requires a password"},
		{"another password", "redis://:hunter22@" + locked.Addr, "rejected the user or the password"},
		{"another user", "redis://hunter2:hunter2@" + locked.Addr, "rejected the user or the password"},
		{"no rights", "redis://guest:hunter2@" + locked.Addr, "missing required permissions"},
		{"no AUTH", "redis://:hunter2@" + mute.Addr, "renamed or disabled"},
		{"TLS to a plain port", "rediss://" + server.Addr, "does not use TLS"},
		{"a plain URL for TLS", "redis://" + secure, "use rediss://"},
		{"no such database", plain + "/99", "databases"},
		{"no Cluster", plain + "?cluster=true", "remove cluster=true"},
		{"no Sentinel", plain + "?master_name=main", "remove master_name"},
		{"protected", startSaying(t, "DENIED Redis is running in protected mode"), "protected mode"},
		{"loading", startSaying(t, "LOADING Redis is loading the dataset in memory"), "still loading"},
	} {
		// The diagnosis has a second, and is left out if the machine stalls just then.
		wait.For(t, c.name, func() error { return explains(t, c.url, c.want) })
	}
}

// explains returns an error unless a new store's errors name the cause.
func explains(t *testing.T, url, want string) (wrong error) {
	s, err := New(url, Config{})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second time on connections that were refused once
		_, err = s.Inspect(wait.Context(t))
		if err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s is inspected with %v", url, err)
		} else if trouble := new(Trouble); !errors.As(err, &trouble) || !strings.Contains(trouble.Why, want) {
			wrong = fmt.Errorf("%w, want one with %q", err, want)
		}
	}
	if _, err := s.Beat(wait.Context(t), "n#1", 1); err == nil || strings.Contains(err.Error(), "hunter2") || strings.Contains(err.Error(), "unexpected type") {
		t.Errorf("%s: a beat is answered with %v", url, err)
	}
	if err := s.Shut(); err != nil {
		t.Error(err)
	}
	return wrong
}

// A server that cannot save to disk says so in its own words, and ours.
func TestRefusedWritesAreExplained(t *testing.T) {
	url, _ := storetest.StartRedis(t, "--save", "3600 1")
	s := dialed(t, url)
	c := made(t, s, "k/a", 7)
	dir, err := s.client.ConfigGet(wait.Context(t), "dir").Result()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(filepath.Join(dir["dir"], "dump.rdb"), 0o700); err != nil { // in the file's place
		t.Fatal(err)
	}
	if err := s.client.Save(wait.Context(t)).Err(); err == nil {
		t.Fatal("saved to a directory")
	}
	s.client.BgSave(wait.Context(t))
	seq := uint64(0)
	wait.For(t, "the server to notice", func() error {
		seq++
		_, err := s.Save(wait.Context(t), []snapshot.SaveRequest{{Claim: c, Seq: seq, Data: big}})
		if err == nil || !strings.Contains(err.Error(), "cannot save to disk") {
			return errors.Join(errors.New("not refused"), err)
		}
		return nil
	})
}
