// Command served is the sample chat as limpet build would pack it, for test/install-check. It compiles with the tests'
// build cache.
package main

import (
	"testing/fstest"

	"github.com/limpet-games/limpet/games/chat"
	"github.com/limpet-games/limpet/rooms/host"
	"github.com/limpet-games/limpet/serve"
)

func main() {
	serve.Main(serve.Game{Name: "mygame", Pages: fstest.MapFS{"index.html": {Data: []byte("the game")}}})
	host.Main(chat.Kind())
}
