// Package alert tells the outside world about a cluster's health: it posts to a webhook when problems begin and end, sends
// heartbeats, and answers uptime monitors. Package health decides what is a problem, and which problems wake somebody.
//
// Every node that has the URLs runs an [Agent], and one of them is the sender. Every ten seconds the sender computes the
// verdict, and exchanges a [State] with all nodes. That keeps the others on standby, and gives them its [Ledger] of what has
// been reported, so that a successor neither repeats a message nor omits one. The store plays no part, because its outage must
// be reported too.
//
// Delivery is at least once. A message is repeated if its response is lost, or its sender dies before it has passed on the
// ledger. Each side of a partition has a sender of its own.
package alert
