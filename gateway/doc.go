// Package gateway is the edge of a cluster: it holds players' WebSockets, finds the hosts of their rooms, passes inputs
// on, and writes what rooms say to the sockets. It keeps nothing that another gateway would need: a membership belongs
// to its room, and a signed token lets its client come back through any gateway.
//
// Three ideas make up the package, and files are named after them:
//
//   - accept_*: a client's way from a TCP connection to a WebSocket. Run in server.go chooses the listener, and
//     accept_handshake.go decides who may come in.
//   - conn_*: a client's connection. conn_read.go reads its frames, conn_dispatch.go has a case for each, and
//     conn_outbox.go and conn_write.go write to its socket. conn_arrival.go and conn_write_batch.go read and write many
//     sockets at once.
//   - route_*: the rooms with members here, and the links to their hosts. route.go has the type, route_from_host.go
//     handles what hosts send, and route_recover.go finds rooms that have lost their host.
//
// What clients ask for has files of its own. join.go follows a join from its frame over the lookup in the directory to
// the room's answer; a resume begins in resume.go and goes on there. list.go and lobby.go show rooms.
package gateway
