//go:build integration

package typescript

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/base/state/schema"
	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/test/support/statetypes"
)

var (
	agreementSeed  = flag.Uint64("agreement.seed", 1, "the seed of TestGoJavaScriptAndTypeScriptAgree")
	agreementTypes = flag.Int("agreement.types", 40, "how many types it generates")
)

// steamTable has what the declared types must cover without a tag.
type steamTable struct {
	Players map[uint64]statetypes.Vec
	Friends map[statetypes.SteamID]map[int64]bool
	Seats   [4]*struct {
		Key int8 `share:"key"`
	}
}

// TestGoJavaScriptAndTypeScriptAgree mutates values of generated types. After each change the JavaScript client and all
// its helpers must have what Go has, and that must be of the type that Declaration writes.
func TestGoJavaScriptAndTypeScriptAgree(t *testing.T) {
	pick := statetypes.Pick(rand.New(rand.NewPCG(*agreementSeed, 0)).IntN)
	program, structs := schema.Program{Path: "generated", Data: map[string]*schema.Kind{}}, schema.Structs{}
	var cases, typed strings.Builder
	typed.WriteString("declare function map<K, V>(entries: NoInfer<[K, V]>[]): Map<K, V>; // checks entries against the field's type\n")
	for i := range *agreementTypes {
		of, kind := pick.State(), "k"+strconv.Itoa(i)
		if i == 0 {
			of = reflect.TypeFor[steamTable]()
		}
		plan, err := statesync.NewPlan(reflect.PointerTo(of), true)
		if err != nil {
			t.Fatalf("%v: %v", of, err)
		}
		program.Data[kind] = &schema.Kind{Shared: new(plan.Describe(&structs))}
		fmt.Fprintf(&cases, "{ type: %s, steps: [\n", literal(of.String()))
		state := reflect.New(of)
		var shadow *statesync.Shadow
		var member *statesync.Member
		for step := range 12 {
			for range pick(6) {
				pick.Change(state.Elem())
			}
			moved := step == 0 || pick(6) == 0 // to a host whose shadow is new
			if moved {
				shadow, member = statesync.NewShadow(plan, nil), &statesync.Member{ID: statetypes.Member}
			}
			if err := shadow.Compare(state.Interface()); err != nil {
				t.Fatalf("%v: %v", of, err)
			}
			all := shadow.Changes()
			if moved {
				all = shadow.Whole()
			}
			bytes, want := append(shadow.AppendAlone(nil, member, statesync.Eye{Reach: 1}), all...), literal(statetypes.Shown(state.Elem()))
			fmt.Fprintf(&cases, "  { moved: %t, bytes: '%x', want: %s },\n", moved, bytes, want)
			if i == 0 || step%4 == 3 && !slices.ContainsFunc(shadow.Faults(), exceedsType) {
				fmt.Fprintf(&typed, "export const %s_%d: LimpetKinds['%[1]s']['shared'] = %[3]s;\n", kind, step,
					strings.ReplaceAll(want, "new Map(", "map("))
			}
		}
		cases.WriteString("] },\n")
	}
	program.Structs = structs.All
	dir := t.TempDir()
	for name, text := range map[string]string{
		"cases.mjs": "export default [\n" + cases.String() + "];\n", "states.ts": typed.String(), "kinds.d.ts": Declaration(&program),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := exec.CommandContext(t.Context(), "node", "../../../../web/test/agreement.mjs", dir).CombinedOutput(); err != nil {
		t.Fatalf("seed %d: %v\n%s", *agreementSeed, err, out)
	}
}

// exceedsType reports whether a fault says that a value is not of its declared TypeScript type.
func exceedsType(f statesync.Fault) bool {
	return f.Cause == statesync.BigInteger || f.Cause == statesync.BigKey || f.Cause == statesync.NilRow
}

// literal writes what statetypes.Shown returned as a JavaScript expression.
func literal(shown any) string {
	var parts []string
	switch x := shown.(type) {
	case float64:
		if math.IsInf(x, 0) {
			return strconv.FormatFloat(x, 'g', -1, 64) + "inity"
		}
		return strconv.FormatFloat(x, 'g', -1, 64)
	case []byte:
		return "new Uint8Array(" + strings.ReplaceAll(fmt.Sprintf("%d", x), " ", ",") + ")"
	case []any:
		for _, row := range x {
			parts = append(parts, literal(row))
		}
		return "[" + strings.Join(parts, ",") + "]"
	case statetypes.Map:
		for k, row := range x {
			parts = append(parts, literal([]any{k, row}))
		}
		slices.Sort(parts)
		return "new Map([" + strings.Join(parts, ",") + "])"
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(x)) {
			parts = append(parts, name+":"+literal(x[name]))
		}
		return "{" + strings.Join(parts, ",") + "}"
	}
	text, _ := json.Marshal(shown) // a bool, a string or nil
	return string(text)
}
