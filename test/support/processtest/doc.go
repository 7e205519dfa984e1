// Package processtest inspects processes that a test did not start itself.
package processtest
