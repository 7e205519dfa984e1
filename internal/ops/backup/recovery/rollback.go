package recovery

import (
	"encoding/json"
	"io/fs"
	"os"
	"slices"

	"github.com/limpet-games/limpet/internal/node/datadir"
)

// noteRollback warns if a later state of the data directory shows that the backup's build was rolled back.
func (p *Plan) noteRollback(later fs.FS) {
	then, knowsThen := readBuilds(os.DirFS(string(p.staging)))
	now, knowsNow := readBuilds(later)
	if knowsThen && knowsNow && slices.Contains(now.Rejected, then.Current) {
		p.notes.Addf("This backup was made under a build that was ROLLED BACK afterwards, so it may have that build's damage. " +
			"Unless you want that build again, restore a backup from before its deploy.")
	}
}

// readBuilds reads a data directory's record of builds. One that is missing or damaged must not prevent a restore.
func readBuilds(dir fs.FS) (b datadir.Builds, ok bool) {
	raw, err := fs.ReadFile(dir, datadir.BuildRecord)
	ok = err == nil && json.Unmarshal(raw, &b) == nil
	return b, ok
}
