// Command roomd is the room host of the end-to-end tests: the sample games'
// host with a ledger beside them, and matches that report to a web service.
package main

import (
	"github.com/limpet-games/limpet/rooms/host"
	"github.com/limpet-games/limpet/test/programs/roomd/served"
)

func main() { host.Main(served.Kinds()...) }
