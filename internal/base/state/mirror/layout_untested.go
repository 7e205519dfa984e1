//go:build !gc || go1.28

package mirror

const mapLayoutTested = false
