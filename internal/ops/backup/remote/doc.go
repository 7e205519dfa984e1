// Package remote keeps a server's backups in a bucket or a directory, and restores them. See docs/operations/backup.md.
//
// A bucket holds blobs in data/, and a manifest for each backup in backups/. Both are compressed with zstd and encrypted with
// age. A manifest lists blobs: the server's files, and the layers of its store. These invariants hold:
//
//   - No object is ever replaced, because every name has a random part.
//   - A manifest is written after its blobs, and deleted before them. It does not depend on other manifests.
//   - Manifests are ordered by their names, in which counters come before the clock. The last is the head.
//   - A server writes manifests and deletes objects only after it has seen that the head is its own (see claim), or that
//     its maker has fallen silent (see [Role]). A directory that is [Config.Exclusive] needs neither.
//   - No backup is made of a store that lacks confirmed writes, until an operator has restored it or accepted the loss; see [Guard].
//
// # Layers
//
// A backup is a list of layers, in which later rows replace earlier ones:
//
//   - The base has all rows. A new one is written in short transactions beside the backups, once the summaries are as large
//     as the last base, or that is a week old.
//   - A summary has an hour's changes, and replaces that hour's other layers.
//   - The other layers have a minute's changes, with the hosts' logs applied. Each is read at one instant, which makes the
//     backup consistent.
//
// With Redis, the layers are those of a SQLite copy, which package mirror brings up to date before each backup.
//
// A power cut may take writes from the store that the bucket already has. The store therefore holds the list of its own
// layers. That list goes back too, and the next backup builds on the one before.
//
// # Why not another tool
//
// Litestream (0.5) has no encryption of its own. It copies the pages of the write-ahead log, and so misses what is in the
// hosts' logs, and it cannot tell a damaged room from a changed one. Redis's own snapshots need the right to replicate, which
// managed services withhold, and would transfer the whole store each minute.
package remote
