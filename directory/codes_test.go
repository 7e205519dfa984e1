package directory

import (
	"bytes"
	"slices"
	"testing"
)

func TestMetadataNamesKindsWithCodes(t *testing.T) {
	for _, executable := range []string{"", "0123456789ab"} {
		n, got := Node{Role: RoleHost, Kinds: []string{"a", "b", "c"}, PerUser: []string{"a"}, Executable: executable}, Node{}
		earlier := appendMeta(nil, &n)
		n.Codes = []string{"b"}
		b := appendMeta(nil, &n)
		if err := decodeMeta(b, &got); err != nil || !slices.Equal(got.Codes, n.Codes) || !slices.Equal(got.PerUser, n.PerUser) || got.Executable != executable {
			t.Errorf("%+v arrives as %+v: %v", n, got, err)
		}
		if !bytes.HasPrefix(b, earlier) {
			t.Errorf("earlier builds misread %x, which was %x", b, earlier)
		}
	}
}
