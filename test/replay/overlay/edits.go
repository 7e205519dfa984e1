package main

import (
	"embed"
	"fmt"
	"io/fs"
	"runtime"
	"strings"
)

// knownGo is the version of Go, with all its patch releases, for which the edits are written. To move to another,
// change it, repair the edits that no longer apply, and run make test-replay.
const knownGo = "go1.27"

// added has the files that the overlay adds to the standard library.
//
//go:embed src
var added embed.FS

// An edit replaces a text that occurs exactly count times in a file. In the replacement, $0 stands for that text.
// No edit adds a line, so stack traces match the installed sources.
type edit struct {
	file        string
	count       int
	text        string
	replacement string
}

const (
	mapsDir     = "internal/runtime/maps/"
	maskedHash  = "replayMask(typ.Key) & $0"
	beforeLock  = "$0 if BeforeLock != nil { BeforeLock(sys.GetCallerPC()) };"
	systemCalls = "syscall/zsyscall_" + runtime.GOOS + "_" + runtime.GOARCH + ".go"
)

var edits = []edit{
	// Only the goroutine that has the turn reaches Go's scheduler. Waiting for the collector does not end a turn.
	{"runtime/proc.go", 1, "func runqput(pp *p, gp *g, next bool) {", "$0 if replayHold(gp, next) { return };"},
	{"runtime/proc.go", 1, "\t// local runq\n", "replayGiveTurn(pp)$0"},
	{"runtime/proc.go", 1, "// Schedule it back, never returns.\n\t\t}\n\t}", "$0; replayPark(gp)"},
	{"runtime/proc.go", 1, "func goexit0(gp *g) {", "$0 replayPassTurn(gp, nil);"},
	{"runtime/proc.go", 1, "func gosched_m(gp *g) {", "$0 replayYield(gp);"},
	{"runtime/coro.go", 1, "setGNoWB(&mp.curg, gnext)", "$0; if replay.on && bubble != nil { replay.turn.set(gnext) }"},
	{"runtime/mgc.go", 4, "\tGosched()", "mcall(gopreempt_m)"},

	// A mutex decides by the clock which waiter gets it.
	{"runtime/sema.go", 1, "func internal_sync_nanotime() int64 {", "$0 if b := getg().bubble; b != nil { return b.now };"},

	// The seed decides select, simultaneous timers, hashes and math/rand, but not the names of temporary files.
	{"runtime/select.go", 1, "cheaprandn(", "replayRandN("},
	{"runtime/time.go", 1, "cheaprand()", "uint32(replayRand())"},
	{"runtime/rand.go", 1, "func rand() uint64 {", "$0 return max(1, replay.turnRand) }; func unseededRand() uint64 {"},
	{mapsDir + "runtime_alg.go", 2, "bootstrapRand()", "uint64(i+1) * 0x9e3779b97f4a7c15"},
	{"math/rand/rand.go", 1, " runtime.rand\n", " runtime.replayRand\n"},
	{"math/rand/v2/rand.go", 1, " runtime.rand\n", " runtime.replayRand\n"},
	{"os/tempfile.go", 1, " runtime.rand\n", " runtime.unseededRand\n"},

	// The content of a pool does not depend on the collector, nor the order of a map on addresses.
	{"runtime/mgc.go", 1, "if poolcleanup != nil", "$0 && !replay.on"},
	{mapsDir + "map.go", 5, "typ.Hasher(", maskedHash},
	{mapsDir + "runtime.go", 2, "typ.Hasher(", maskedHash},
	{mapsDir + "runtime_fast32.go", 6, "memHash32", maskedHash},
	{mapsDir + "runtime_fast64.go", 6, "memHash64", maskedHash},
	{mapsDir + "table.go", 4, "typ.Hasher(", maskedHash},
	{mapsDir + "table.go", 1, "maxTableCapacity = 1024", "maxTableCapacity = 8192"},
	{mapsDir + "table.go", 1, "t.split(typ, m)", "replayCheckSplit(typ.Key); $0"},

	// The wording of an error does not depend on the run in which a process has first needed it.
	{"encoding/json/v2/errors.go", 1, `, "unable to": {}`, ""},

	// A bubble uses no CPU time.
	{systemCalls, 1, "\npackage syscall", `$0; import "runtime"`},
	{systemCalls, 1, "func Getrusage(who int, rusage *Rusage) (err error) {", "$0 if runtime.ReplayHasTurn() { *rusage = Rusage{}; return };"},

	// Hooks for package replay.
	{"runtime/debug/stack.go", 1, "func Stack() []byte {", "var FilterStack = func(b []byte) []byte { return b }; $0"},
	{"runtime/debug/stack.go", 1, "return buf[:n]", "return FilterStack(buf[:n])"},
	{"sync/mutex.go", 1, "\npackage sync", `$0; import "internal/runtime/sys"`},
	{"sync/mutex.go", 1, "func (m *Mutex) Lock() {", "var BeforeLock func(pc uintptr); " + beforeLock},
	{"sync/rwmutex.go", 1, "\npackage sync", `$0; import "internal/runtime/sys"`},
	{"sync/rwmutex.go", 1, "func (rw *RWMutex) Lock() {", beforeLock},
	{"sync/rwmutex.go", 1, "func (rw *RWMutex) RLock() {", beforeLock},
}

// overlayFiles returns the contents of the edited and added files by their paths in src, the standard library of a
// version of Go. It fails unless the version is known and every edit applies exactly.
func overlayFiles(goVersion string, src fs.FS) (map[string]string, error) {
	if !strings.HasPrefix(goVersion, knownGo+".") {
		return nil, fmt.Errorf("the overlay is written for %s", knownGo)
	}
	files := map[string]string{}
	for _, e := range edits {
		if files[e.file] == "" {
			original, err := fs.ReadFile(src, e.file)
			if err != nil {
				return nil, err
			}
			files[e.file] = string(original)
		}
		if n := strings.Count(files[e.file], e.text); n != e.count {
			return nil, fmt.Errorf("%s contains %q %d times instead of %d", e.file, e.text, n, e.count)
		}
		files[e.file] = strings.ReplaceAll(files[e.file], e.text, strings.ReplaceAll(e.replacement, "$0", e.text))
	}
	for _, name := range []string{"runtime/replay.go", mapsDir + "replay.go"} {
		text, err := added.ReadFile("src/" + name + ".txt")
		if err != nil {
			return nil, err
		}
		files[name] = string(text)
	}
	return files, nil
}
