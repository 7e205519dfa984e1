package rooms

// Guest returns the guest ID that m's connection has proved, or "". For a
// guest it equals m.User(). For a signed-in player it is the ID under which the
// same browser played before, so that the game can merge the guest's progress.
// Several accounts can prove the same ID.
//
// Guest returns "" while m is disconnected, so call it during the join and keep the
// result if you need it later. It requires gateways that admit guests.
func Guest(m Member) string {
	if g, ok := m.(interface{ Guest() string }); ok {
		return g.Guest()
	}
	return ""
}

// Address returns a keyed hash of the IP address of m's connection (for IPv6,
// of its /64). Players behind one router have the same hash, and operators can
// ban it like a user. Hashes change when the cluster secret is rotated.
//
// Address returns "" while m is disconnected, if the address is unknown, and
// unless the gateway runs with --guests or --hash-addresses.
func Address(m Member) string {
	if a, ok := m.(interface{ Address() string }); ok {
		return a.Address()
	}
	return ""
}
