// Package gatewayd is the gateway process: its flags, and the wiring of links, directory and package gateway.
package gatewayd
