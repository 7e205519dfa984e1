// Command words is a room host for the sample game Words, which has global rooms and is therefore not a part of roomd.
//
//	go run ./cmd/demo --roomd ./cmd/words --pages games/words/web
//
// The variable PUSH_URL names the service that notifies phones.
package main

import (
	"os"

	"github.com/limpet-games/limpet/games/words"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
)

func main() { host.Main(words.Kinds(rooms.Post(os.Getenv("PUSH_URL"), nil))...) }
