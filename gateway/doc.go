// Package gateway, which games do not need, is the edge of a cluster. It holds players' WebSockets, finds the hosts of
// their rooms, forwards inputs, and writes the rooms' output to the sockets. It keeps no state that another gateway
// needs: a membership belongs to its room, and a signed token lets the client resume through any gateway.
//
// It has three layers, and imports run downwards:
//
//   - This package decides who may do what. handshake.go admits connections, hello.go and identify.go find out who the
//     client is, and dispatch.go handles each type of frame. join.go and resume.go turn a frame into a request, which
//     admission.go starts.
//   - Package routing takes such a request to its room, and then forwards inputs and output.
//   - Package socket accepts, reads and writes connections, and knows no rooms.
package gateway
