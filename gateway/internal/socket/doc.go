// Package socket accepts a gateway's connections, turns them into WebSockets, and reads and writes their frames. It knows no
// rooms: an Owner admits handshakes, and each connection's Handler gets its messages.
//
// A connection passes these files:
//
//   - accept_*: from the listener to an event loop, at a limited rate.
//   - pending.go, tls_handshake.go, handshake*: from the first bytes to a WebSocket, and until its hello.
//   - http_*, download*: any other request, which the HTTP server handles.
//   - read*: reading on a loop, or in a goroutine where that may block.
//   - frame*, outbox*, write*, batch.go: the queue of frames, its limits, and writing to many sockets at once.
//   - close*: the close frame, and why the connection has ended.
package socket
