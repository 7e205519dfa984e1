// Package signin is the part of sign-in that every node has, whether or not the game imports rooms/accounts: the check
// of guest tokens at gateways, and the terms on which nodes talk to that package. See docs/design/accounts.md.
//
// # Tokens and marks
//
// A session is a guest token with a new secret: SECRET.USER.CHECKED.SIGNATURE. CHECKED is a revision of the access rules at
// which the token was valid. A token without a valid signature, as after a change of keys, counts as checked at revision 0.
//
// Ending a token takes two steps. First the account's room records it. Then the user gets a mark in the access rules, with the
// new revision. A gateway accepts a signed token unless its user has a later mark, and otherwise asks the account's room.
// A mark also closes the user's connections; those that are still valid resume at once.
//
// Only the latest marks are kept. The newest dropped one is the floor, which counts as a mark of every user. So forgetting a
// mark can cost a lookup, but never admits an ended token. Each gateway also remembers the marks that it has seen, and ignores
// the floor for the time that they cover.
//
// # Lost responses
//
// A new session is pending: the account's room notes which token has asked for it. Its secret is a hash of that token's secret
// and a random salt, so a repeated request gets the same session. A gateway looks up every session of revision 0. If it is
// pending, the gateway ends the old token, writes the mark, and only then has the room delete the note. After a failure, the
// next use therefore repeats these steps.
//
// # Players who are set aside
//
// A switch appends the secret and the ID of a player without a login to CHECKED. So all clients and the cookie keep her without
// any code of their own, and she outlasts whatever ends the session. She comes back as an unsigned token, which is checked like
// any other. Clients only guess that a guest is empty, so such a guest is hidden and not dropped.
package signin
