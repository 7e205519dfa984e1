package remote

import (
	"cmp"
	"time"

	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// roomsFile is the copy of Redis in the backups of releases up to 0.12.0, which have no layers of it. Its version is the
// time at which the copy began.
const roomsFile = sqlitestore.FileName

// upgradeManifest fills in what the manifests of earlier releases lack. It cannot give one from before 0.12.0 an identity.
func upgradeManifest(m *Manifest) {
	m.NextMS = cmp.Or(m.NextMS, Interval.Milliseconds())
	if file, has := m.Files[roomsFile]; has && len(m.Layers) == 0 {
		began, _ := time.Parse(time.RFC3339, file.Version) // the zero time counts as older than any deletion of a user
		m.OfRedis = &backup.Cut{At: began, Why: "it is of release 0.12.0 or earlier, and lacks the schedule of alarms and tasks"}
	}
}
