package flags

import "fmt"

// IgnoreSync accepts the flag --sync of 0.13.0, and says that it has no effect. A rollout starts the new build with the
// arguments of the old one, so it would fail otherwise.
func (f *Set) IgnoreSync() {
	f.set.Func("sync", "", func(string) error {
		_, _ = fmt.Fprintf(f.Err, "%s: remove --sync, which has no effect: SQLite now syncs every write before it is confirmed\n", f.program)
		return nil
	})
}
