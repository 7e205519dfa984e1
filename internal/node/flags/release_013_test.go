package flags

import (
	"strings"
	"testing"
)

func TestSyncOfTheLastReleaseIsIgnored(t *testing.T) {
	t.Setenv("LIMPET_SYNC", "always")
	var said strings.Builder
	f := New("roomd", "")
	f.Out, f.Err = &said, &said
	f.IgnoreSync()
	if _, ok := f.Parse([]string{"--sync", "always"}); !ok || !strings.HasPrefix(said.String(), "roomd: remove --sync") {
		t.Errorf("accepted: %t, with the output %q", ok, said.String())
	}
	if env := f.Environment(); len(env) > 0 {
		t.Errorf("children get %q", env)
	}
}
