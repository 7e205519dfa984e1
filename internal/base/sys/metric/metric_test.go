package metric

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/wire"
)

func TestCountersAreThereFromTheStart(t *testing.T) {
	r := prometheus.NewRegistry()
	r.MustRegister(Counters(prometheus.CounterOpts{Name: "joins_total"},
		By("what", "join", "resume"), By("result", append(Codes(wire.CodeRoomFull, wire.CodeBusy), "ok")...)))
	families, err := r.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var found []string
	for _, m := range families[0].GetMetric() {
		if v := m.GetCounter().GetValue(); v != 0 {
			t.Errorf("%v begins with %v", m, v)
		}
		found = append(found, m.GetLabel()[1].GetValue()+" "+m.GetLabel()[0].GetValue())
	}
	if got := strings.Join(found, ", "); got != "join ok, resume ok, join room_full, resume room_full, join room_locked, resume room_locked" {
		t.Errorf("counters for %s", got)
	}
}

// TestNoCounterBeginsWithItsFirstEvent: whoever makes labelled counters says here which there are.
func TestNoCounterBeginsWithItsFirstEvent(t *testing.T) {
	seen := 0
	err := filepath.WalkDir("../../../..", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() && (d.Name() == "node_modules" || d.Name() == "testdata") {
			return filepath.SkipDir
		}
		if !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || path == "../../../../internal/base/sys/metric/metric.go" {
			return nil
		}
		f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		ast.Inspect(f, func(n ast.Node) bool {
			if s, is := n.(*ast.SelectorExpr); is && s.Sel.Name == "NewCounterVec" {
				t.Errorf("%s makes counters without metric.Counters", path)
			} else if is && s.Sel.Name == "Counters" {
				seen++
			}
			return true
		})
		return nil
	})
	if err != nil || seen < 5 {
		t.Errorf("%d uses found: %v", seen, err)
	}
}
