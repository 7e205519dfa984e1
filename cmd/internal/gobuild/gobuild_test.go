package gobuild

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestTagsKeepTheUsersTags(t *testing.T) {
	for goflags, want := range map[string]string{
		"\n": "", "-mod=mod -tags=a,b\n": "a,b,", "-tags=a --tags=b -v": "b,", "'-tags=a b' -v": "a,b,",
	} {
		if got := Tags(goflags, Dev); got != "-tags="+want+Dev {
			t.Errorf("%q: got %s", goflags, got)
		}
	}
}

func TestFlagsLeaveTheUsersAlone(t *testing.T) {
	for goflags, want := range map[string]string{
		"-mod=mod":                          "-trimpath -gcflags -ldflags",
		"--trimpath=false":                  "-gcflags -ldflags",
		"'-gcflags=all=-N -l'":              "-trimpath -ldflags",
		"-trimpath=false '-ldflags=-X a=b'": "",
	} {
		var names []string
		for _, flag := range Flags(goflags) {
			name, _, _ := strings.Cut(flag, "=")
			names = append(names, name)
		}
		if got := strings.Join(slices.Compact(names), " "); got != want {
			t.Errorf("%q: got %q, want %q", goflags, got, want)
		}
	}
}

func TestProgressCountsPackagesAndKeepsErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var told []string
		p := NewProgress(func(count int, pkg string) { told = append(told, fmt.Sprint(count, " ", pkg)) })
		for _, text := range []string{"io\na/", "b\nos\n# a/b\nb.go:3: wrong"} {
			if _, err := io.WriteString(p, text); err != nil {
				t.Fatal(err)
			}
			time.Sleep(progressEvery)
		}
		if !slices.Equal(told, []string{"2 a/b"}) || p.String() != "# a/b\nb.go:3: wrong" {
			t.Errorf("progress %q, errors %q", told, p)
		}
	})
}
