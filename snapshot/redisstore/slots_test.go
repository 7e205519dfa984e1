package redisstore

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
)

// Each node of a Cluster that owns a sixteenth of the slots has a mark.
func TestClusterTags(t *testing.T) {
	if slot("123456789") != 0x31c3 { // of the specification
		t.Fatalf("slot %#x", slot("123456789"))
	}
	tags := clusterTags("limpet")
	for i, tag := range tags {
		if at := slot(strings.Trim(tag, "{}")); at < i*1024 || at >= i*1024+64 {
			t.Errorf("%s is at slot %d", tag, at)
		}
	}
}

// The checksum is linear, so what holds for one prefix holds for all.
func TestEverySlotHasATag(t *testing.T) {
	reached := map[int]bool{}
	for n := 100_000; n <= 999_999 && len(reached) < slotCount; n++ {
		reached[slot(strconv.Itoa(n))] = true
	}
	if len(reached) != slotCount {
		t.Errorf("numbers of six digits reach %d slots", len(reached))
	}
	for _, want := range []int{0, 8191, slotCount - 1} {
		if tag := slotTag("limpet", want); keySlot(tag+":mark") != want {
			t.Errorf("%s is not in slot %d", tag, want)
		}
	}
}

func TestEveryShardHasAWitness(t *testing.T) {
	s, err := New("redis://127.0.0.1:1?cluster=true", Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Shut() })
	w := s.witnessesLocked("n#1")
	for _, shards := range []int{1, 20, 32, 100, 17, 3} {
		var ranges []redis.ClusterSlot
		for i := range shards {
			ranges = append(ranges, redis.ClusterSlot{Start: i * slotCount / shards, End: (i+1)*slotCount/shards - 1,
				Nodes: []redis.ClusterNode{{Addr: strconv.Itoa(i)}}})
		}
		for i, some := range w.cover(newSlotMap(ranges), "limpet")[1:] {
			if at := keySlot(some[0].keys[0]); at < ranges[i].Start || at > ranges[i].End {
				t.Errorf("shard %d of %d has its witness in slot %d", i, shards, at)
			}
		}
		if want := max(0, shards-regions); len(w.extra) != want {
			t.Errorf("%d shards have %d extra witnesses, want %d", shards, len(w.extra), want)
		}
	}
}

// Stored reminders would be lost if their buckets changed.
func TestSpreadLayoutIsFixed(t *testing.T) {
	l := spreadLayout("limpet")
	if got := fmt.Sprint(l.keysOf("duel/a")[0], " ", crc16(0, strings.Join(l.tags, ""))); got != "{limpet:slot:1609}:due:duel 48821" {
		t.Error(got)
	}
}
