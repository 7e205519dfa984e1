// Package transfer moves members between rooms. [Outgoing] is the source's side, and
// [Incoming] the target's.
//
// A transfer by rooms.Lead has four steps:
//
//   - Lead removes the members and records a [Redirect].
//   - Once that is durable, the host sends a [SeatRequest] to the target room,
//     which reserves seats.
//   - The source saves the response. Once that is durable too, the redirect opens
//     and clients follow it. A restore therefore cannot request new seats for
//     members that have already taken theirs.
//   - The host polls the target until it expects none of the members any more.
//     Until then, the source redirects any of them that reconnects to it.
//
// A delay never ends a redirect. Seats are renewed until it opens, and again after
// a restore, during which clients had to wait.
//
// A transfer by rooms.Transfer moves all of its members or none:
//
//   - Transfer records a [Group]. Its members stay, but cannot act or leave.
//   - The host finds the target for a [TargetRequest]. It creates one only once
//     the Group is durable.
//   - The source sends the target an [Offer], as a message with exactly one
//     outcome. The target calls Join.
//   - If it succeeds, the members depart, and are redirected as after Lead.
//
// If a partitioned host repeats a SeatRequest after the target has closed, an empty room of that name starts, but no player
// is sent there.
//
// If a redirected client may have missed responses, it is first attached to the source, just long enough to get them.
//
// Transfers use the stored formats of package mail, and journal entries of the kinds 30 and 31. compat.go of package stay
// says how stays work beside nodes before 0.11.0.
package transfer
