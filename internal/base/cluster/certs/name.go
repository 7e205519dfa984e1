package certs

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// Name identifies a process. In a certificate it is the URI
//
//	spiffe://limpet/CLUSTER/ROLE/NODE
//
// with each part escaped.
type Name struct {
	Cluster string
	Role    string // gateway or host
	Node    string // without the boot ID
}

// Part separates a node's name from that of its child process, as in NODE~KIND. A host may run a kind in an isolated
// process.
const Part = "~"

// Covers reports whether a process with this name in its certificate may identify itself as node. node must be its own
// name or, for a host, the name of one of its child processes.
func (n Name) Covers(node string) bool {
	whole, _, part := strings.Cut(node, Part)
	return whole == n.Node && (!part || n.Role == "host")
}

const trustDomain = "limpet"

// URI returns the name as it appears in certificates.
func (n Name) URI() *url.URL {
	parts := []string{n.Cluster, n.Role, n.Node}
	path := ""
	for i := range parts {
		path += "/" + url.PathEscape(parts[i])
	}
	plain, err := url.PathUnescape(path)
	if err != nil {
		plain = path
	}
	return &url.URL{Scheme: "spiffe", Host: trustDomain, Path: plain, RawPath: path}
}

// String returns the URI.
func (n Name) String() string { return n.URI().String() }

var errNoName = errors.New("certificate does not name a cluster node (want a URI like spiffe://limpet/CLUSTER/ROLE/NODE)")

// NameIn returns the name in a file's first certificate, without verifying it.
func NameIn(certFile string) (Name, error) {
	all, err := readCerts(certFile)
	if err != nil {
		return Name{}, err
	}
	if len(all) == 0 {
		return Name{}, errNoName
	}
	return nameOf(all[0])
}

// nameOf returns the name in a certificate, which must have exactly one.
func nameOf(c *x509.Certificate) (Name, error) {
	if len(c.URIs) != 1 || c.URIs[0].Scheme != "spiffe" || c.URIs[0].Host != trustDomain {
		return Name{}, errNoName
	}
	parts := strings.Split(strings.TrimPrefix(c.URIs[0].EscapedPath(), "/"), "/")
	if len(parts) != 3 {
		return Name{}, errNoName
	}
	for i := range parts {
		var err error
		if parts[i], err = url.PathUnescape(parts[i]); err != nil || parts[i] == "" {
			return Name{}, errNoName
		}
	}
	return Name{parts[0], parts[1], parts[2]}, nil
}

// Check returns an error if the name is not valid in a certificate.
func (n Name) Check() error {
	switch {
	case n.Cluster == "" || n.Node == "":
		return fmt.Errorf("name %+v: want a cluster and a node", n)
	case strings.Contains(n.Node, Part):
		return fmt.Errorf("node %q: %q is reserved for child processes, which use their host's certificate", n.Node, Part)
	case n.Role != "gateway" && n.Role != "host":
		return fmt.Errorf("role %q: want gateway or host", n.Role)
	}
	return nil
}
