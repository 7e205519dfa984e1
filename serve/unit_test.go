//go:build linux

package serve

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/program/cli"
)

func parsed(t *testing.T, args ...string) *settings {
	t.Helper()
	s, err := newSettings("install", "")
	must(t, err)
	if _, ok := s.parse(args, cli.Streams{Out: io.Discard, Err: t.Output()}); !ok {
		t.Fatalf("%q is rejected", args)
	}
	return s
}

// awkwardService has users' text wherever a unit can have it.
func awkwardService(t *testing.T) (v service, certificate string) {
	certificate = filepath.Join(t.TempDir(), "my $cert%h.pem")
	must(t, os.WriteFile(certificate, nil, 0o600))
	t.Setenv("LIMPET_MAX_ROOMS", "50")
	t.Setenv("OTHER", "not saved")
	v, err := newService("mygame", parsed(t, "--data", "/srv/my game 100%", "--tls-cert", certificate, "--tls-key", certificate,
		"--auth-keys", "HS256:"+certificate, "--redis", "redis://:pa$s\"w`d\\@db", "--", "--motd", "hé \"%n\" $HOME\nUser=root", ";"))
	must(t, err)
	return v, certificate
}

func TestUnitKeepsUsersTextAsText(t *testing.T) {
	v, certificate := awkwardService(t)
	files := v.files()
	unit, variables := files[0].text, files[1].text
	from := `"` + filepath.Dir(certificate) + `/my $$cert%%h.pem"`
	for _, line := range []string{
		`ExecStart=/usr/local/bin/mygame serve -- "--motd" "h\xc3\xa9 \x22%%n\x22 $$HOME\x0aUser=root" ";"`,
		`ExecStartPre=-+install -m 0640 -g limpet-mygame ` + from + ` /etc/limpet-mygame/tls-key`,
		`ExecReload=-+install -m 0640 -g limpet-mygame ` + from + ` /etc/limpet-mygame/tls-cert`,
		`BindPaths="/srv/my game 100%%"`,
	} {
		if !strings.Contains(unit, "\n"+line+"\n") {
			t.Errorf("no line %s in:\n%s", line, unit)
		}
	}
	for _, line := range []string{
		"LIMPET_REDIS=\"redis://:pa\\$s\\\"w\\`d\\\\@db\"", `LIMPET_MAX_ROOMS="50"`, `LIMPET_TLS_KEY="/etc/limpet-mygame/tls-key"`,
		`LIMPET_AUTH_KEYS="HS256:/etc/limpet-mygame/auth-key-1"`,
	} {
		if !strings.Contains(variables, "\n"+line+"\n") {
			t.Errorf("no line %s in:\n%s", line, variables)
		}
	}
	if strings.Contains(unit, "redis:") || files[1].mode != 0o600 || strings.Contains(variables, "OTHER") {
		t.Error("a password is readable, or an unrelated variable is saved")
	}
}

func TestAddressesFollowFromTheSettings(t *testing.T) {
	for args, want := range map[string]string{
		"":                                      "http://127.0.0.1:8080/ 127.0.0.1:8080",
		"--domain play.example,www.example":     "https://play.example/ :443 :80",
		"--domain a.example --listen :8443":     "https://a.example:8443/ :8443 :80",
		"--domain a.example --listen-http off":  "https://a.example/ :443",
		"--tls-cert c --tls-key k":              " :443",
		"--listen 0.0.0.0:81 --insecure-no-tls": "http://127.0.0.1:81/ 0.0.0.0:81",
	} {
		s := parsed(t, strings.Fields(args)...)
		if got := s.url() + " " + strings.Join(s.publicAddrs(), " "); got != want {
			t.Errorf("%s: got %q, want %q", args, got, want)
		}
	}
}

func TestUnitsOfAClustersNodes(t *testing.T) {
	t.Setenv("LIMPET_DRAIN_SPREAD", "7s")
	const host, gateway = " --redis redis://db", " --domain play.example"
	for args, c := range map[string]struct{ has, lacks string }{
		"--join 127.0.0.1 --name one" + host + " -- --word": {
			`mygame-host.service|roomd "--word"|LIMPET_JOIN="127.0.0.1:7400"|LIMPET_GOSSIP="127.0.0.1:7400"|LIMPET_NAME="one"`,
			"gateway|mygame.service|LIMPET_MEMORY|LIMPET_DRAIN_DEADLINE|LIMPET_DATA"},
		"--join ::1,127.0.0.1:7410 --advertise 127.0.0.2 --name one" + gateway: {
			`LIMPET_JOIN="[::1]:7400,127.0.0.1:7410"|LIMPET_LINK="127.0.0.2:7411"|"one-gateway"|LIMPET_GUESTS="true"|LIMPET_DRAIN_SPREAD="7s"`,
			"roomd|LIMPET_PAGES"},
		"--join 127.0.0.1" + host + gateway: {"roomd|gatewayd|LIMPET_MEMORY", " serve\n"},
		"--join 127.0.0.1":                  {"needs --redis", "Unit"},
		"--join 127.0.0.1 --hosts 3" + host: {"--hosts is a setting of serve", "Unit"},
		"--cluster-key-file key" + host:     {"needs --join", "Unit"},
	} {
		s, err := newSettings("install", "")
		must(t, err)
		var m membership
		m.register(s.flags)
		if _, ok := s.parse(strings.Fields(args), cli.Streams{Out: io.Discard, Err: t.Output()}); !ok {
			t.Fatalf("%q is rejected", args)
		}
		v, err := newService("mygame", s)
		must(t, err)
		var got string
		if err := m.resolve(s); err != nil {
			got = err.Error()
		} else {
			v.nodes = m.plan(v, s)
			for _, f := range v.files() {
				got += f.path + "\n" + f.text
			}
		}
		for list, want := range map[string]bool{c.has: true, c.lacks: false} {
			for text := range strings.SplitSeq(list, "|") {
				if strings.Contains(got, text) != want {
					t.Errorf("%s: has %s: %t\n%s", args, text, !want, got)
				}
			}
		}
	}
}

// The tutorial's machines keep their operations listeners on loopback, so Prometheus must get all metrics from one of them.
func TestShippedScrapeJobFitsAnInstalledCluster(t *testing.T) {
	s, err := newSettings("install", "")
	must(t, err)
	var m membership
	m.register(s.flags)
	if _, ok := s.parse([]string{"--join", "127.0.0.1", "--redis", "redis://127.0.0.1:6379/0", "--listen", "127.0.0.1:8080"}, cli.Streams{Out: io.Discard, Err: t.Output()}); !ok {
		t.Fatal("the flags are rejected")
	}
	v, err := newService("mygame", s)
	must(t, err)
	must(t, m.resolve(s))
	job, err := os.ReadFile("../deploy/prometheus/scrape.yaml")
	must(t, err)
	gateway := m.plan(v, s)[1]
	for _, want := range []string{fmt.Sprintf("targets: [%q]", gateway.Ops), "metrics_path: /metrics/all", "honor_labels: true"} {
		if !strings.Contains(string(job), want) {
			t.Errorf("scrape.yaml lacks %s", want)
		}
	}
}

func TestAJoiningHostMustShareTheStore(t *testing.T) {
	for stores, want := range map[[3]uint32]string{
		{1, 1, 0}: "true false", {1, 0, 0}: "true false", {1, 2, 1}: "true false", {0, 2, 2}: "false false", {1, 2, 0}: "true true",
	} {
		var hosts []api.NodeReport
		for i, id := range stores {
			hosts = append(hosts, api.NodeReport{Name: fmt.Sprint("host-", i), Link: fmt.Sprintf("10.0.0.%d:7401", i), StoreID: id})
		}
		if known, err := checkSameStore(hosts, "host-0"); fmt.Sprint(known, err != nil) != want {
			t.Errorf("stores %v: %t, %v; want %s", stores, known, err, want)
		}
	}
}
