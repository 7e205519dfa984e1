// This game shows all players as absent.
package main

import "github.com/limpet-games/limpet/rooms"

type Here rooms.Connected

func main() {}
