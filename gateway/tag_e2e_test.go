//go:build e2e

package gateway

func init() { e2e = true }
