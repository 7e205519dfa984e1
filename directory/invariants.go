package directory

// This file describes what the directory guarantees, and which tests check it. docs/design/architecture.md has the design.
//
// # Invariants
//
// The simulator checks these at all times, under any faults:
//
//   - No live process is permanently removed, or has its lease ended as if it had crashed.
//   - An instance whose write the store rejects stops.
//   - A lookup returns by its deadline, with an epoch above its After. No request is forwarded more than twice.
//
// These hold by construction:
//
//   - A cached or registered location is never replaced by one with a lower epoch.
//   - A removed node is in no view, table or cache of the node that removed it.
//   - An owner runs one activation of a room at a time, even if callers cancel.
//   - Nothing blocks gossip: its callbacks copy their data and return.
//
// After all faults have ended, the simulator checks that:
//
//   - within 15 s, every view contains exactly the running processes;
//   - within another 60 s, each room has at most one instance, the one that the store names; all its owners know it;
//     and no entry names a dead process.
//
// # How disagreements resolve
//
// Lower-case names in parentheses are the simulator and cases of test/e2e/partition.
//
//   - A gateway's view is stale: it asks a previous owner, which has the entry or forwards (TestDivergingViews,
//     simulator).
//   - Two hosts consider themselves a room's owner: both may activate it. One claim wins, and the other owner returns
//     its holder (TestDuelingOwners).
//   - Two hosts each consider the other the owner: after two forwards, the host that has the request decides
//     (TestDivergingViews).
//   - An owner has no entry: it activates the room, and the claim names the holder (TestClaimOfALiveHost,
//     TestClaimLeadsToTheHolder).
//   - An entry is stale: the caller does not find the room and retries with After and Not. The owner verifies with a
//     claim (TestNotIsVerified, TestAnswersAreNews).
//   - Only some nodes see a host in gossip: the others claim elsewhere, and the rejected claim leads back to the host if
//     its address is known (simulator, bridged, one-way).
//   - A host's crash is not proven: its rooms wait 2 s for its lease to expire (TestClaimOfALostMachine,
//     TestOneWitnessIsNotProof).
//   - A node is removed on one side of a partition: the other side learns it by gossip, or on contacting the node
//     (simulator).
//   - Gossip is partitioned but the store is not: each side places new rooms on its own hosts, and the other side's
//     rooms are unavailable until the partition heals (TestDuelingOwners, host-from-all-but-redis).
//   - A link broke but the room has not moved: the gateway looks for a later epoch elsewhere, and retries the host four
//     times per second while other nodes see it (TestRoomThatWasCutOffIsFoundAgain, two-way).
//   - A host crashed between receiving a claim and reporting it: the room is held until the crash is proven or the lease
//     expires (TestHostDiesDuringActivation).
//   - A killed host returns under its name: the earlier boot is removed and its rooms are claimed again
//     (TestClaimOfARestartedHost, TestRestartBuriesTheBootBefore).
//   - A host's response is lost: the caller gets unavailable within 5 s, or the claim names the holder. Only one instance
//     runs (TestReplyIsLost).
//   - An owner crashed: the next owner responds immediately from its own entries (TestLookupSurvivesItsOwner,
//     TestOwnerDies).
//   - A new gateway knows no host of a kind: unknown_kind is returned only once the hosts have been stable for 1 s, and a
//     gateway returns kind_unavailable for its first 10 s (TestUnknownKinds).
//   - A kind's only host is draining: existing rooms are found, and new ones get kind_unavailable (TestUnknownKinds,
//     TestNoHostSaysWhy).
//
// # Membership
//
//   - If gossip declares a node dead, the node may still return. Only one that is proven dead is removed for good.
//   - When a process starts, it replaces the previous one of its name. So it first checks whether that one still responds,
//     and exits if it does.
//   - After a partition, memberlist has forgotten the other side. Each process therefore contacts a seed or a departed node
//     about every 5 s.
//
// # Creating rooms and matchmaking
//
// If several nodes create a room at once, exactly one succeeds. Should its response be lost, its retry gets "room exists"
// too.
//
// While views differ, two hosts may act as a pool's owner, and each create a room. Both rooms fill before a third is
// created. A crash or a migration loses a room's reservations. The extra seats of a request are hidden from matchmaking,
// but anyone can take them by the room's name.
//
// A room list asks every host of the kind. One host combines the equal requests of all gateways, but each waits for the next
// query instead of getting a cached result, so that a player's list has the room that she has just created.
//
// # Finding a player's seat
//
// A room recognizes every attempt of a join, but quick play must also find that room again. The gateway, the owner and the room's
// host each remember where recent joins and users were sent. For a repeated join, the gateway first asks all hosts of the kind.
// A join that reclaims a seat causes that search only if the owner expects one, from the hashes of disconnected users that hosts
// send it. So a new player costs no call.
//
// All of this is soft state. Quick play gives a second seat if the first one's host cannot be reached, or if no node remembers a
// room that is not loaded or has changed its labels. An owner that has not sent the user to her room also misses the seat while
// she still seems connected, or while that room is being restored. The first seat then expires with its grace period.
//
// # Placement
//
// Reports of load are stale, so an owner adds the rooms that it has placed since, and ignores differences of up to 10%. A
// broken room stays on its host, unless another build has yet to try it.
//
// # The simulator
//
// sim_test.go runs clusters in virtual time: real gossip, links and directory over an in-memory network and store, with
// seeded packet loss, partitions, pauses, kills, restarts and clock skew. A failing seed usually fails again, but
// goroutine order varies. TestSimulationKeptSeeds runs seeds that each fail without one safeguard.
//
//	make sim                      100 cluster hours at 3 to 5 nodes (20 in make test-all), and 10 minutes at 30 nodes
//	LIMPET_SIM_HOURS=10 make sim  that many hours; make soak runs 2,000
//	make test-partition           five partitions of real processes in network namespaces, 30 s each
