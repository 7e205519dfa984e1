//go:build linux

package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/kinds/faulty"
	"github.com/limpet-games/limpet/test/kinds/regress"
	"github.com/limpet-games/limpet/wire"
)

// state is something that can be wrong with a cluster.
type state struct {
	name       string
	code       string   // of the verdict's problem
	host, edge []string // flags with which hosts and gateways start
	breaks     func(context.Context, *stage) error
	build      regress.Fault // instead of breaks: the hosts begin with a good build, and get this one
}

var states = []*state{
	{name: "store-away", code: "store_silent", breaks: signalled(redisOf, syscall.SIGKILL)},
	{name: "store-full", code: "store_full", breaks: fillStore},
	{name: "host-hung", code: "node_lost", breaks: signalled(lastHost, syscall.SIGSTOP)},
	{name: "host-crashed", code: "node_died", breaks: signalled(lastHost, syscall.SIGKILL)},
	{name: "no-host", code: "no_host", breaks: killHosts},
	{name: "players-without-room", code: "players_without_room", breaks: func(ctx context.Context, st *stage) error {
		if err := fillStore(ctx, st); err != nil {
			return err
		}
		return signalled(lastHost, syscall.SIGKILL)(ctx, st)
	}},
	{name: "drain-fails", code: "drain_fails", breaks: drainTooSlowly},
	{name: "hosts-full", code: "hosts_full", host: []string{"--max-rooms", "4"}, breaks: nothing},
	{name: "rooms-stuck", code: "rooms_stuck", breaks: hangRoom},
	{name: "logins-refused", code: "logins_refused", breaks: refuseLogins},
	{name: "certificate-ends", code: "certificate_expires", breaks: endCertificate},
	{name: "two-stores", code: "stores_differ", breaks: splitStore},
	{name: "clock-off", code: "clock_off", breaks: turnClock},
	{name: "build-slow", code: "code_slow", build: regress.Slow},
	{name: "build-leaks", code: "memory_growing", build: regress.Leak},
	{name: "build-hot-room", code: "room_hot", build: regress.Hot},
	{name: "build-panics", code: "rooms_failing", build: regress.Panic},
	{name: "node-of-the-page-gone", code: "page_old", breaks: signalled(func(st *stage) *cluster.Process { return st.Gateways[0] }, syscall.SIGSTOP)},
}

func nothing(context.Context, *stage) error { return nil }

func redisOf(st *stage) *cluster.Process  { return st.Redis }
func lastHost(st *stage) *cluster.Process { return st.Hosts[len(st.Hosts)-1] }

func signalled(who func(*stage) *cluster.Process, sig syscall.Signal) func(context.Context, *stage) error {
	return func(_ context.Context, st *stage) error { who(st).Signal(sig); return nil }
}

func fillStore(ctx context.Context, st *stage) error {
	url, err := redis.ParseURL(st.RedisURL())
	if err != nil {
		return err
	}
	r := redis.NewClient(url)
	defer r.Close()
	return r.ConfigSet(ctx, "maxmemory", "1").Err()
}

func killHosts(_ context.Context, st *stage) error {
	for _, h := range st.Hosts {
		h.Signal(syscall.SIGKILL)
	}
	return nil
}

// install makes a build of test/programs/roomd/regress the hosts' program, and returns its path.
func install(ctx context.Context, dir string, build regress.Fault) (string, error) {
	roomd := filepath.Join(dir, "roomd")
	program, err := cluster.Program(ctx, dir, "test/programs/roomd/regress")
	if err != nil {
		return roomd, err
	}
	return roomd, regress.Install(program, roomd, build)
}

// rollOut gives all hosts a bad build, as a rollout without a canary does. It returns at the first symptom.
func rollOut(ctx context.Context, st *stage, build regress.Fault) error {
	if _, err := install(ctx, st.dir, build); err != nil {
		return err
	}
	for _, h := range st.Hosts {
		for { // a host rejects the signal while an overloaded machine keeps it from the store
			try, cancel := context.WithTimeout(ctx, 15*time.Second)
			_, err := cluster.RestartInPlace(try, st.Gateways[0], h.Name, func() error { h.Signal(syscall.SIGUSR2); return nil })
			cancel()
			if err == nil {
				break
			}
			if cluster.Sleep(ctx, time.Second) != nil {
				return err
			}
		}
	}
	if build == regress.Panic {
		return cluster.Sleep(ctx, regress.PanicAfter)
	}
	return nil
}

// drainTooSlowly has a drain miss its deadline.
func drainTooSlowly(ctx context.Context, st *stage) error {
	return st.Gateways[0].Admin(ctx, "/v1/drain", map[string]any{"host": lastHost(st).Name, "rate": 0.1, "deadline": 2}, nil)
}

// hangRoom has a room's code never return.
func hangRoom(ctx context.Context, st *stage) error {
	c, err := client.Dial(ctx, client.Config{URLs: st.URLs()})
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, c.Close)
	r, err := c.Join(ctx, wire.ModeJoinOrCreate, "faulty", "one", nil)
	if err == nil {
		_, err = r.Send([]byte(faulty.Loop))
	}
	return err
}

// restart ends a process and starts it with other flags, or as another program.
func restart(ctx context.Context, p *cluster.Process, program string, flags ...string) error {
	p.Signal(syscall.SIGTERM)
	p.Change(program, flags...)
	if err := p.Start(); err != nil {
		return err
	}
	return p.Ready(ctx)
}

// refuseLogins has players come with tokens that a gateway does not know.
func refuseLogins(ctx context.Context, st *stage) error {
	_, public, err := keyPair(st.dir, time.Hour)
	if err != nil {
		return err
	}
	if err := restart(ctx, st.Gateways[1], "", "--auth-keys", "ES256:"+public); err != nil {
		return err
	}
	for range 10 {
		go func() {
			for ctx.Err() == nil {
				try, cancel := context.WithTimeout(ctx, time.Second)
				if c, err := client.Dial(try, client.Config{URLs: st.URLs()[1:], Token: []byte("a.b.c")}); err == nil {
					c.Close()
				}
				cancel()
				cluster.Sleep(ctx, time.Second/2)
			}
		}()
	}
	return nil
}

// endCertificate gives a gateway a certificate that ends tomorrow.
func endCertificate(ctx context.Context, st *stage) error {
	key, cert, err := keyPair(st.dir, 24*time.Hour)
	if err != nil {
		return err
	}
	return restart(ctx, st.Gateways[1], "", "--tls-cert", cert, "--tls-key", key)
}

// keyPair writes a key, and a certificate for it, and returns their files.
func keyPair(dir string, lasts time.Duration) (key, cert string, err error) {
	k, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return "", "", err
	}
	t := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "play.example"}, DNSNames: []string{"play.example"},
		NotBefore: time.Now().AddDate(0, -3, 0), NotAfter: time.Now().Add(lasts)}
	der, err := x509.CreateCertificate(rand.Reader, t, t, k.Public(), k)
	if err != nil {
		return "", "", err
	}
	private, err := x509.MarshalPKCS8PrivateKey(k)
	if err != nil {
		return "", "", err
	}
	key, cert = filepath.Join(dir, "players-key.pem"), filepath.Join(dir, "players.pem")
	return key, cert, errors.Join(
		os.WriteFile(key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), 0o600),
		os.WriteFile(cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600))
}

// splitStore has a host come back on another Redis.
func splitStore(ctx context.Context, st *stage) error {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	port := l.Addr().(*net.TCPAddr).Port
	l.Close()
	other := exec.CommandContext(ctx, "redis-server", "--bind", "127.0.0.1", "--port", fmt.Sprint(port), "--save", "", "--maxmemory-policy", "noeviction")
	other.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := other.Start(); err != nil {
		return err
	}
	go other.Wait()
	return restart(ctx, lastHost(st), "", "--redis", fmt.Sprintf("redis://127.0.0.1:%d/0?assume_durable=true", port))
}

// turnClock has a host come back on a machine whose clock is an hour behind.
func turnClock(ctx context.Context, st *stage) error {
	behind, err := cluster.Program(ctx, st.dir, "test/programs/roomd/behind", "-ldflags=-checklinkname=0")
	if err != nil {
		return err
	}
	return restart(ctx, lastHost(st), behind)
}
