// Package gateway, which games do not need, is the edge of a cluster. It holds players' WebSockets, finds the hosts of
// their rooms, forwards inputs, and writes the rooms' output to the sockets. It keeps no state that another gateway
// needs: a membership belongs to its room, and a signed token lets the client resume through any gateway.
//
// File names group the package by topic:
//
//   - accept_*: from a TCP connection to a WebSocket. Run in server.go chooses the listener, and accept_handshake.go
//     admits or rejects handshakes.
//   - conn_*: a client's connection. conn_read.go reads its frames, conn_dispatch.go handles each type, and
//     conn_outbox.go and conn_write.go write to its socket. conn_read_buffer.go and conn_write_batch.go batch socket I/O.
//   - route_*: the rooms with members on this gateway, and the links to their hosts. route.go has the type,
//     route_from_host.go handles the hosts' messages, and route_recover.go finds rooms that lost their host.
//
// join.go follows a join from its frame through the directory lookup to the room's response. A resume starts in
// resume.go and continues there. list.go handles room lists.
//
// Packages below internal provide rate limits, resume tokens, origin checks, forwarded addresses, the lobby, WebSocket
// framing and the event loop.
package gateway
