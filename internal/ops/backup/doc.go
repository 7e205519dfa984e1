// Package backup has what all backups share: their files, a server's identity, what a restore must not take back, and the
// reader of the archives of earlier releases. See docs/operations/backup.md. The packages below it do the rest:
//
//   - remote owns the format of backups, and bucket reaches their storage, which may be a directory.
//   - offsite connects a data directory with its backups, and check proves that they can be restored.
//   - mirror keeps a SQLite copy of Redis for them, and hosted has one host of a cluster make them.
//   - recovery restores a whole server.
//
// None of them prints or asks anything.
package backup
