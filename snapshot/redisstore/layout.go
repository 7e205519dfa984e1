package redisstore

// This file describes the data layout in Redis. It is a stored format: nodes of different releases share it.
//
// # Keys
//
// The keys are shown with the default prefix, "limpet". A room's keys share a hash tag, and therefore a Cluster slot.
//
//	{limpet:KIND/NAME}                 hash    the room, see below; a tombstone expires after 7 days
//	{limpet:KIND/NAME}:blob:NONCE:SEQ  string  a checkpoint above 4 KiB; expires after 60 s unless the room points to it
//	{limpet:KIND/NAME}:aside           hash    a corrupt checkpoint and journals; expires after 30 days
//	{limpet:KIND/NAME}:journal         list    the entries after jbase; deleted when the room is closed or recreated
//	{limpet:KIND/NAME}:receipts        hash    batches by EXPIRES:ID; expires with the last, after about 15 minutes
//	{limpet:KIND/NAME}:copies          hash    earlier states by EXPIRES:KEY; expires with the last, after 7 days
//	{limpet:lease:HOLDER}              string  a lease; expires with its TTL
//	{limpet:lease:HOLDER}:taken        string  records that the lease existed; expires after 7 days
//	{limpet}:mark                      string  the store ID, chosen at random on first use
//	{limpet}:owner                     string  the cluster that owns the store, see ownerRecord
//	{limpet}:copy                      string  the ID of the store that was imported; until that is complete, the mark is a hash
//	{limpet}:beat:PROCESS              string  a process's last heartbeat; expires after a day
//	{limpet}:beat:replicas             string  the write that replicas confirm; expires after a second
//	{limpet}:redirect                  string  on a replaced primary, its successor's epoch and address; expires after a minute
//	{limpet}:due:KIND                  zset    reminders, KIND/NAME@INCARNATION, by due time in milliseconds
//	{limpet}:due:KIND:data             hash    the pending work of closed rooms
//	{limpet}:due:KIND:version          hash    the last version of each reminder, including deleted ones
//	{limpet}:due:KIND:expiry           zset    when each version expires: 2 hours after its last write
//	{limpet}:table:access              hash    bans and maintenance; the field with an empty name holds the revision
//	{limpet}:table:stamp               hash    its revision is the stamp of the last backup; a Cluster has one beside each mark too
//
// The data of a kind's reminders expires 7 days after the last reminder. A Cluster has 16 copies of the mark and of
// each heartbeat, under tags {limpet.N} with evenly spread slots, and one under {limpet:slot:N} on each shard that has
// none of those. There the keys of reminders are under 64 tags {limpet:slot:N}: see spreadLayout.
//
// The fields of a room's hash are:
//
//	inc, epoch, nonce, holder  the claim
//	seq, created, len          the save number, whether the claim created the room, and the checkpoint's size
//	data or blob               the checkpoint, up to 4 KiB, or the key of a larger one
//	pdata or pblob             the previous checkpoint
//	jbase, jlast               the last journal entry that the checkpoint covers, and the last entry
//	owed                       1 if a live instance restored the claim after the store lost it, or it was reserved
//	mended                     the epoch of the claim that set a corrupt checkpoint aside
//	note, noted                the room's note
//	closed                     set on a tombstone
//
// # Scripts
//
// Each operation is one Lua script, in the directory scripts, and takes one round trip for a batch of rooms. Claiming a
// room that another process holds takes two more. Scripts compare epoch, nonce and number first, so they are
// idempotent. The first write of each is one that Redis rejects when it is out of memory, so none stops halfway.
//
// A checkpoint above 4 KiB is written to its own key in the same pipeline and the script only moves the pointer,
// because Lua would copy the bytes.
//
// While a Cluster moves a slot, it rejects commands whose keys are on two nodes. Such a call is retried with the room's
// hash alone, which then holds a checkpoint of any size. A journal cannot start on a node that is giving its slot away,
// so the room saves a checkpoint instead. Rooms therefore keep running even if resharding is never completed.
//
// Retries in go-redis are disabled (MaxRetries -1), because snapshot.Writer retries. Reads, writes and dials time out
// after 1 s, and each node gets at most 16 connections. Calls in flight honor deadlines but not cancellation.
