package accounts

// This file describes what accounts guarantee. Package internal/ops/signin explains their tokens.
//
// # Invariants
//
//  1. A login has at most one user, who keeps it until she removes or moves it, or is deleted.
//  2. A sign-in ends a token only once its successor is in use, and no token ends unless a login leads to its user, the device
//     that asks keeps her, or an operator orders it. So no failure cuts her off.
//  3. After a session's first use or a confirmed sign-out, the ended token admits nobody, and its connections are closed. A
//     gateway that was unreachable applies that when it next syncs the bans.
//  4. A reconnect costs no extra round trip, and a gateway's memory does not grow with the number of accounts.
//  5. No secret, code or provider's token is stored or logged.
//
// # Rooms
//
// limpet.login/HASH holds the user of one provider and subject. limpet.account/USER holds her logins, and a hash of each
// session's secret.
//
// The account's room claims a login with a message, one at a time, and the first claim wins. A removal or a deletion releases
// it with another message. Messages arrive once and in order, so a crash leaves no login without its account. From its first
// login on, an account accepts only the tokens in its list of sessions, of which the guest's own secret is the first.
//
// A move is a claim by the set-aside player that names the current user. The login's room changes its user and tells the former
// account in one step, which decides the move. Until that message arrives, the former account still counts the login, so a
// sign-out in that moment does not keep its player on the device.
//
// A sign-in that races with a deletion sees that deletion's ban before it claims a login. It can leave an empty account room.
