// Command gatewayd runs a gateway: it holds players' WebSocket connections and forwards their inputs to room hosts.
package main

import (
	"os"

	"github.com/limpet-games/limpet/internal/program/gatewayd"
)

func main() { os.Exit(gatewayd.Run(os.Args[1:])) }
