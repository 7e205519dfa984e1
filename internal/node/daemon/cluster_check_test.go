package daemon

import (
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/internal/node/flags"
)

func TestClusterSettingsThatCannotWork(t *testing.T) {
	for _, c := range []struct{ args, label, says string }{
		{"--cluster=game\n", "game\n", "white space"},
		{`--cluster="game\n"`, "game\n", ""},
		{`--cluster="game"`, `"game"`, ""},
		{"--advertise=192.0.2.1 --gossip=:7400 --link=127.0.0.1:7401", "limpet", "--link 127.0.0.1:7401 is on loopback"},
		{"--advertise=192.0.2.1 --gossip=:7400", "limpet", ""},
		{"--advertise=::", "limpet", "an address of this machine"},
		{"--join=:7400,127.0.0.1:7400", "limpet", "host name or IP address"},
		{"--advertise=::1", "limpet", ""},
		{"--join=192.0.2.1:7400", "limpet", "other machines cannot respond"},
		{"--join=192.0.2.1:7400,127.0.0.1:7400", "limpet", ""},
		{"--join=host_1.example.:7400", "limpet", ""},
	} {
		var settings ClusterFlags
		f := flags.New("testd", "")
		settings.Register(f, "one", "127.0.0.1:7400", "")
		if err := f.ParseArgs(strings.Split(c.args, " ")); err != nil {
			t.Fatal(err)
		}
		err := settings.check(Self{})
		if settings.Cluster != c.label || (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("%q: label %q, %v", c.args, settings.Cluster, err)
		}
		if err := settings.check(Self{Inherited: &Inheritance{}}); err != nil {
			t.Errorf("%q ends a process that restarts in place: %v", c.args, err)
		}
	}
	for _, seed := range []string{":7400", "a:0", "a b:7400", "*.example:7400", `"a:7400`} {
		if peerAddr(seed) == nil {
			t.Errorf("seed %q is accepted", seed)
		}
	}
}

func TestDefaultNameOfAGateway(t *testing.T) {
	if long := strings.Repeat("m", 63); flags.NodeName(GatewayName(long)) != nil || GatewayName(long) == long {
		t.Errorf("a long name becomes %s", GatewayName(long))
	}
	name := func(cert string) string {
		c := ClusterFlags{Name: GatewayName(flags.HostName()), Cert: cert}
		c.KeepMachineName()
		return c.Name
	}
	if got := name(""); got == flags.HostName() {
		t.Errorf("gateway and host are both called %s", got)
	}
	ca, err := certs.NewAuthority("limpet", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	for _, node := range []string{flags.HostName(), GatewayName(flags.HostName())} {
		cert := filepath.Join(t.TempDir(), "node.pem")
		if err := ca.IssueNode(certs.Name{Cluster: "limpet", Role: "gateway", Node: node}, time.Now(), time.Hour, cert, cert+".key"); err != nil {
			t.Fatal(err)
		}
		if got := name(cert); got != node {
			t.Errorf("with the certificate of %s it is called %s", node, got)
		}
	}
}

func TestAdvertised(t *testing.T) {
	at := func(s string) net.Addr {
		a, err := net.ResolveTCPAddr("tcp", s)
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	for _, c := range []struct{ bound, host, want string }{
		{"127.0.0.1:7000", "", "127.0.0.1:7000"},
		{"127.0.0.1:7000", "10.1.2.3", "10.1.2.3:7000"},
		{"0.0.0.0:7000", "10.1.2.3", "10.1.2.3:7000"},
		{"[::]:7000", "fd00::1", "[fd00::1]:7000"},
	} {
		if got, err := Advertised(at(c.bound), c.host); err != nil || got != c.want {
			t.Errorf("Advertised(%s, %q) is %q, %v; want %s", c.bound, c.host, got, err, c.want)
		}
	}
	if got, err := Advertised(at("0.0.0.0:7000"), ""); err == nil && (flags.Loopback(got) || got == "0.0.0.0:7000") {
		t.Errorf("a wildcard is advertised as %s", got)
	}
}

func TestClusterNeedsAKeyOffLoopback(t *testing.T) {
	for _, c := range []struct {
		gossip, link string
		ok           bool
	}{
		{"127.0.0.1:1", "127.0.0.1:2", true},
		{"127.0.0.1:1", "", true},
		{"0.0.0.0:1", "127.0.0.1:2", false},
		{":1", "", false},
		{"127.0.0.1:1", ":2", false},
		{"127.0.0.1:1", "10.0.0.1:2", false},
	} {
		settings := ClusterFlags{Gossip: c.gossip, Link: c.link}
		if _, err := settings.keys(zerolog.Nop()); (err == nil) != c.ok {
			t.Errorf("gossip %s, link %q: %v", c.gossip, c.link, err)
		}
	}
}
