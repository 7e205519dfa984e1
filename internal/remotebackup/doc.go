// Package remotebackup keeps a server's backups in a bucket, and restores them. docs/design/store.md explains the design.
//
// A bucket holds blobs in data/, and a manifest for each backup in backups/. Both are compressed with zstd and encrypted with
// age. A manifest lists blobs: the server's files, and the layers of its store. These invariants hold:
//
//   - No object is ever replaced, because every name has a random part.
//   - A manifest is written after its blobs, and deleted before them. It does not depend on other manifests.
//   - Manifests are ordered by their names, in which counters come before the clock. The last is the head.
//   - A server writes manifests and deletes objects only after it has seen that the head is its own (see claim).
package remotebackup
