// Package statesync replicates a room's shared state, which is plain Go data,
// to its clients as full states and deltas.
//
// A [Plan] is compiled once from the type that a handler's Shared returns. A
// [Shadow] holds the state as clients have it. Its Compare method finds the
// changes, and encodes each once, regardless of how many members see it. A
// [Client] decodes the result. docs/reference/state-format.md specifies the
// encoding.
//
// A state has a common part, which all members see ("all"), and a private part
// per member, made of its Own and Near fields ("alone").
package statesync
