// Package conformance checks that a client follows the client protocol. Its tests play the gateway from the scripts in
// the directory scripts, on a virtual clock. docs/reference/conformance.md describes the scripts, and how to test
// another client.
package conformance
