// Command regress is a room host with one of the faults of package regress. regress.Install selects which.
package main

import (
	"log"

	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/rooms/host"
	"github.com/limpet-games/limpet/test/kinds/regress"
)

func main() {
	fault, err := regress.Own()
	if err != nil {
		log.Fatal(err)
	}
	version.Stamp(string(fault))
	host.Main(regress.Kind(fault))
}
