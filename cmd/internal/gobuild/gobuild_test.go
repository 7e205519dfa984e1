package gobuild

import (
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

func TestProgressReportsStepsAndKeepsErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var told []string
		p := NewProgress(func(step string) { told = append(told, step) })
		for _, text := range []string{"go: downloading a v1\n", "go: downloading b v2\nio\na/", "b\nos\n# a/b\nb.go:3: wrong"} {
			if _, err := io.WriteString(p, text); err != nil {
				t.Fatal(err)
			}
			time.Sleep(progressEvery)
		}
		want := []string{"downloading b v2", "compiling package 2, a/b; only the first build takes minutes"}
		if !slices.Equal(told, want) || p.String() != "# a/b\nb.go:3: wrong" {
			t.Errorf("progress %q, errors %q", told, p)
		}
	})
}
