package copies

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// deploysFrom reads deploys such as "a" or, if they have finished at a later deploy's time, "a>2". A colon adds the kinds.
func deploysFrom(text string) (all []api.Change) {
	for i, word := range strings.Fields(text) {
		word, kinds, _ := strings.Cut(word, ":")
		name, until, finished := strings.Cut(word, ">")
		c := api.Change{ID: strconv.Itoa(i), Time: time.Unix(int64(i), 0), Build: "latest", Executable: "linux." + name,
			Program: "game", KeepSeconds: map[string]float64{}}
		if n, _ := strconv.Atoi(until); finished {
			c.Finished = time.Unix(int64(n), 1)
		}
		for kind := range strings.SplitSeq(cmp.Or(kinds, "hero"), ",") {
			c.KeepSeconds[kind] = 0
		}
		if strings.HasPrefix(name, "other") {
			c.Program = "other"
		}
		all = append(all, c)
	}
	return all
}

func TestPastOfABuild(t *testing.T) {
	for deploys, want := range map[string]string{ // the last is the build that is about to run
		"a":                         "new",
		"a>0 b":                     "new",
		"a a":                       "current",
		"a>0 b>1 a":                 "replaced at 1",
		"a>0 b>1 a>2 c>3 a":         "replaced at 3",
		"a>0 b a a":                 "current",
		"a>0 b>2 a a":               "replaced at 1", // an old host has restarted during the rollout of b
		"a>0:hero,pet b":            "new, drops pet",
		"a>0:pet b":                 "new, drops pet",
		"other>0:pet b":             "new",
		"a>0 other>1:hero,pet b":    "new",
		"a>0:hero,pet b>1 c":        "new",
		"a>0 b>1:hero,pet a":        "replaced at 1, drops pet",
		"a>0:hero,pet other:mail a": "current",
	} {
		all := deploysFrom(deploys)
		p, got := pastOf(all[len(all)-1], all[:len(all)-1]), "new"
		if p.Current {
			got = "current"
		} else if p.IsRollback() {
			got = fmt.Sprint("replaced at ", p.ReplacedAt.Unix())
		}
		for _, kind := range p.Dropped {
			got += ", drops " + kind
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", deploys, got, want)
		}
	}
}
