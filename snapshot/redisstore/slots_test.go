package redisstore

import (
	"strings"
	"testing"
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
