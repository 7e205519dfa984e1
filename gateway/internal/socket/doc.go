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
//
// On Linux, a few epoll loops read all connections. One that has to wait, as for a full socket or a TLS handshake, gets a
// temporary goroutine, so a slow client delays no other.
//
// The package has its own WebSocket codec, for two reasons. It writes prebuilt frames to raw sockets, which rules out a library as
// a second writer. And gorilla/websocket would hide control frames and fragments from the rate limits. TLS keeps its post-quantum
// key exchange despite the cost, so that recorded traffic stays secret.
package socket
