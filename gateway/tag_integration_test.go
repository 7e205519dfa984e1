//go:build integration

package gateway

func init() { integration = true }
