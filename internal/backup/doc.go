// Package backup owns the format of backup files, finds a server's backup of a given time, and keeps a restore from taking
// back what must last. See docs/operations/backup.md. The packages below it do the rest:
//
//   - schedule makes backup files at an interval.
//   - remote owns the format of the backups in a bucket, and bucket reaches the storage.
//   - offsite connects a data directory with its remote backups.
//   - mirror keeps a SQLite copy of Redis for those, and hosted has one host of a cluster make them.
//   - recovery restores a whole server from either kind of backup.
//
// None of them prints or asks anything. Only serve imports the libraries of remote backups.
package backup
