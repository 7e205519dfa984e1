package redisstore

import (
	"strconv"

	"github.com/limpet-games/limpet/wire"
)

// reminderBuckets is the number of slots over which reminders are spread. It is part of the stored format.
const reminderBuckets = 64

// reminderLayout says in which slots reminders are. Each tag names a bucket, which serves the rooms of a range of slots.
type reminderLayout struct {
	prefix string
	tags   []string
}

// centralLayout has one bucket. On a Cluster, only releases up to 0.13.0 write it.
func centralLayout(prefix string) reminderLayout {
	return reminderLayout{prefix, []string{"{" + prefix + "}"}}
}

// spreadLayout has each bucket near the middle of its range, so most reminders are on the same shard as their room.
func spreadLayout(prefix string) reminderLayout {
	const size, near = slotCount / reminderBuckets, 8
	tags := make([]string, reminderBuckets)
	for n, left := 0, len(tags); left > 0; n++ {
		tag := prefix + slotTagInfix + strconv.Itoa(n)
		at := slot(tag)
		inMiddle := at%size >= size/2-near && at%size < size/2+near
		if inMiddle && tags[at/size] == "" {
			tags[at/size] = "{" + tag + "}"
			left--
		}
	}
	return reminderLayout{prefix, tags}
}

// tagOf returns the bucket of a room's reminders.
func (l reminderLayout) tagOf(id wire.RoomID) string {
	if len(l.tags) == 1 {
		return l.tags[0]
	}
	return l.tags[slot(l.prefix+":"+string(id))*len(l.tags)/slotCount]
}

// keysOf returns the keys that hold a room's reminders.
func (l reminderLayout) keysOf(id wire.RoomID) []string { return bucketKeys(l.tagOf(id), id.Kind()) }

const dueInfix = ":due:"

// bucketKeys returns the keys of a kind's reminders in a bucket: due times, data, versions, and the versions' expiry times.
func bucketKeys(tag, kind string) []string {
	due := tag + dueInfix + kind
	return []string{due, due + ":data", due + ":version", due + ":expiry"}
}
