package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/internal/node/flags"
)

// certsFlags are the settings of limpet certs.
type certsFlags struct {
	dir, cluster, role string
	hosts              []string
	good               time.Duration
}

const (
	caCert = "ca.pem"
	caKey  = "ca-key.pem"
)

// runCerts creates a private CA and signs certificates with it.
func runCerts(_ context.Context, args []string, std Streams) int {
	s := certsFlags{}
	f := newWithSubcommands("certs", "Creates TLS certificates. Existing files are never overwritten.", 1, 2, args)
	f.String(&s.dir, "dir", ".", "DIR", "certificate directory")
	f.String(&s.cluster, "cluster", "limpet", "LABEL", "the nodes' cluster label")
	f.Choice(&s.role, "role", "host", "ROLE", "node role: gateway or host", "gateway", "host")
	f.List(&s.hosts, "hosts", "NAME", "server names and IP addresses")
	f.Duration(&s.good, "good-for", 365*24*time.Hour, time.Minute, 50*365*24*time.Hour,
		"validity; ten times as long for a CA")
	if status, ok := std.Parse(f, args); !ok {
		return status
	}
	if err := subcommandsOf["certs"].check(f.Args()[0]); err != nil {
		return f.Bad(err)
	}
	made, err := s.make(f.Args())
	var use usageError
	switch {
	case errors.As(err, &use):
		return f.Bad(err)
	case err != nil:
		return std.Status("certs", err)
	}
	for _, path := range made {
		fmt.Fprintln(std.Out, path)
	}
	return 0
}

type usageError struct{ error }

// make creates the requested files and returns their paths.
func (s *certsFlags) make(ops []string) ([]string, error) {
	what, name := ops[0], ""
	if len(ops) > 1 {
		name = ops[1]
	}
	path := func(file string) string { return filepath.Join(s.dir, file) }
	cert, key := path(name+".pem"), path(name+"-key.pem")
	switch {
	case what == "ca" && name == "":
		ca, err := certs.NewAuthority(s.cluster, time.Now(), min(10*s.good, 50*365*24*time.Hour))
		if err != nil {
			return nil, err
		}
		if err := os.MkdirAll(s.dir, 0o700); err != nil {
			return nil, fmt.Errorf("create directory: %w", err)
		}
		return []string{path(caCert), path(caKey)}, ca.Write(path(caCert), path(caKey))
	case (what != "node" && what != "server") || name == "":
		return nil, usageError{errors.New("want ca, node NAME or server NAME")}
	case flags.NodeName(name) != nil:
		return nil, usageError{flags.NodeName(name)}
	case what == "server" && len(s.hosts) == 0:
		return nil, usageError{errors.New("a server certificate requires --hosts")}
	}
	ca, err := certs.ReadAuthority(path(caCert), path(caKey))
	if err != nil {
		return nil, fmt.Errorf("%w (create a CA with limpet certs ca)", err)
	}
	if what == "server" {
		err = ca.IssueServer(s.hosts, time.Now(), s.good, cert, key)
	} else {
		err = ca.IssueNode(certs.Name{Cluster: s.cluster, Role: s.role, Node: name}, time.Now(), s.good, cert, key)
	}
	return []string{cert, key}, err
}
