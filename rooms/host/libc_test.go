package host

import (
	"os"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/rs/zerolog"
)

func TestTestedLibcIsTheRequiredOne(t *testing.T) {
	mod, err := os.ReadFile("../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(mod), libcModule+" "+testedLibc+"\n") {
		t.Error("set testedLibc to the version in go.mod")
	}
}

func TestWarningOfUntestedLibc(t *testing.T) {
	for m, warns := range map[debug.Module]bool{
		{Path: libcModule, Version: testedLibc}:         false,
		{Path: "example.com/other", Version: "v1.99.0"}: false,
		{Path: libcModule, Version: "v1.99.0"}:          true,

		{Path: libcModule, Version: "v1.99.0", Replace: &debug.Module{Version: testedLibc}}: false,
		{Path: libcModule, Version: testedLibc, Replace: &debug.Module{Version: "(devel)"}}: true,
	} {
		var log strings.Builder
		warnOfUntestedLibc(zerolog.New(&log), &debug.BuildInfo{Deps: []*debug.Module{&m}})
		if strings.Contains(log.String(), "go get modernc.org/libc@"+testedLibc) != warns {
			t.Errorf("%+v: logged %q", m, log.String())
		}
	}
}
