// Metrics prints the names of the metrics of the engine and its managers, for the tests of the manual and of the alerts.
package main

import (
	"fmt"
	"log"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/rooms/internal/manage"
	"github.com/limpet-games/limpet/snapshot"
)

func main() {
	r := prometheus.NewRegistry()
	table := rooms.NewTable("t", func() (v struct{ N int }) { return v })
	_, err := manage.New(manage.Config{Engine: engine.Config{
		Node: "a#1", Addr: "127.0.0.1:1", Mesh: link.New(link.Config{Self: "a#1", Cluster: "c"}), Metrics: r, Log: zerolog.Nop(),
		Store: struct{ snapshot.Store }{}, Kinds: []rooms.Kind{{Name: "k", New: func() rooms.Handler { return rooms.Base{} }}, table.Kind()},
	}})
	if err != nil {
		log.Fatal(err)
	}
	descs := make(chan *prometheus.Desc)
	go func() { r.Describe(descs); close(descs) }()
	for d := range descs {
		name, _, _ := strings.Cut(strings.TrimPrefix(d.String(), `Desc{fqName: "`), `"`)
		fmt.Println(name)
	}
}
