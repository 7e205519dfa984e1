// Package certs issues, reads and verifies the certificates for mTLS between a cluster's nodes, and reads the TLS
// certificates of the listeners for players and operators.
//
// A node's certificate names its cluster, role and node. Certificates either come from files and are signed by a
// private CA, or each process creates its own, signed by a CA that is derived from the cluster secret. In that case any
// process that has the secret can act as a node.
package certs
