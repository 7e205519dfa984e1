// Package admin implements the admin API, which every node serves on its operations listener, and a client for it. The
// limpet command, the console and scripts use it. Its data types are in package api.
//
// A [Route] is an HTTP endpoint with a JSON request and response. Any node accepts any request. If another node has to
// act, the first forwards a [Call] to it, which a room host executes with a method of [api.Host].
//
// To add a command, define its types in package api, and its Route and Call in a new file here, like rebalance.go. Then
// add its method to [api.Host] and implement it in rooms/host. Finally, add a file to internal/program/cli that calls the Route,
// and a row to docs/reference/configuration.md. The building blocks are in these files:
//
//	route.go      declaring and serving a Route
//	client.go     calling a Route
//	call.go       executing a Call on one node, on many, or on any host
//	find.go       finding a host by name, or the host of a room
//	overview.go   collecting the reports of all nodes
package admin
