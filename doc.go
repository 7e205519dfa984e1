// Package limpet is a multiplayer game server whose games keep running through crashes and deploys. This package has no
// code, and only shows the way to the eight packages that games use.
//
// Every game uses three of them:
//
//   - [github.com/limpet-games/limpet/rooms] is the API for a game's rules. Start there.
//   - [github.com/limpet-games/limpet/rooms/host] runs the rooms and the game's HTTP routes.
//   - [github.com/limpet-games/limpet/rooms/roomtest] tests rooms in virtual time, with simulated players and crashes.
//
// Add the others when you need them:
//
//   - [github.com/limpet-games/limpet/rooms/matchmaking] is a queue that matches players by skill.
//   - [github.com/limpet-games/limpet/rooms/leaderboard] ranks users by score.
//   - [github.com/limpet-games/limpet/rooms/accounts] lets guests sign in.
//   - [github.com/limpet-games/limpet/client/bot] runs scripted players for load tests.
//   - [github.com/limpet-games/limpet/client] is the client for Go programs.
//
// The folder games has samples to read. All other packages are parts of the server, its tests or its benchmarks.
//
// To create a game and run it:
//
//	go run github.com/limpet-games/limpet/cmd/install@latest
//	limpet new mygame
//	cd mygame
//	limpet dev --watch
//
// The [manual] begins with a tutorial.
//
// [manual]: https://github.com/limpet-games/limpet/blob/main/docs/README.md
package limpet
