package redisstore

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
)

// regions is the number of parts of a Cluster's store ID. They are spread evenly over the slots.
const regions = 16

// clusterTags returns a hash tag for each region, whose slot is near the start of the region.
func clusterTags(prefix string) []string {
	tagsMu.Lock()
	defer tagsMu.Unlock()
	if tags[prefix] != nil {
		return tags[prefix]
	}
	const size = slotCount / regions
	found := make([]string, regions)
	for i, left := 0, regions; left > 0; i++ {
		tag := fmt.Sprintf("%s.%d", prefix, i)
		if at := slot(tag); at%size < size/16 && found[at/size] == "" {
			found[at/size] = "{" + tag + "}"
			left--
		}
	}
	tags[prefix] = found
	return found
}

var (
	tagsMu sync.Mutex
	tags   = map[string][]string{} // by prefix, of which a process has one; guarded by tagsMu
)

const slotCount = 16384

// slot returns the Cluster slot of a hash tag (CRC16/XMODEM).
func slot(tag string) int { return int(crc16(0, tag) % slotCount) }

// keySlot returns the slot of a key that begins with its hash tag, as all of the store's keys do.
func keySlot(key string) int {
	tag, _, _ := strings.Cut(key[1:], "}")
	return slot(tag)
}

// slotTag returns a hash tag in the given slot. Finding it takes about a millisecond.
func slotTag(prefix string, want int) string {
	start := prefix + slotTagInfix
	crc := crc16(0, start)
	for n := 0; ; n++ { // the numbers of six digits reach every slot, whatever precedes them
		if number := strconv.Itoa(n); int(crc16(crc, number)%slotCount) == want {
			return "{" + start + number + "}"
		}
	}
}

// slotTagInfix cannot occur in the tag of a room, because a kind contains no colon.
const slotTagInfix = ":slot:"

// crc16 continues a checksum.
func crc16(crc uint16, text string) uint16 {
	for i := range len(text) {
		crc ^= uint16(text[i]) << 8
		for range 8 {
			if crc&0x8000 != 0 {
				crc = crc<<1 ^ 0x1021
			} else {
				crc <<= 1
			}
		}
	}
	return crc
}
