// Package transfer moves members between rooms. [Outgoing] is the source's side, and
// [Incoming] the target's.
//
// A transfer by rooms.Transfer moves all of its members or none:
//
//   - Transfer records a [Group]. Its members stay, but cannot act or leave.
//   - The host finds the target for a [TargetRequest]. It creates one only once
//     the Group is durable.
//   - The source sends the target an [Offer], as a message with exactly one
//     outcome. The members join the target.
//   - If it succeeds, the members depart, and the source records a [Redirect].
//     Once that is durable, it opens and clients follow it.
//   - The host polls the target with a [SeatRequest] until that expects none of
//     the members any more. Until then, the source redirects any that reconnects.
//
// Hosts also finish the leads that releases up to 0.13.0 have stored. A lead removes its
// members and records a Redirect at once. When that is durable, a SeatRequest reserves
// seats in the target. The redirect opens when the response is durable too, so that a
// restore cannot request new seats for members that have already taken theirs.
//
// A delay never ends a lead. Seats are renewed until it opens, and again after a
// restore, during which clients had to wait.
//
// If a partitioned host repeats a SeatRequest after the target has closed, an empty room of that name starts, but no player
// is sent there.
//
// If a redirected client may have missed responses, it is first attached to the source, just long enough to get them.
//
// Transfers use the stored formats of package mail, and journal entries of the kinds 30 and 31.
package transfer
