package remote

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/limpet-games/limpet/internal/ops/backup/bucket"
)

const (
	manifestFolder = "backups"
	blobFolder     = "data"
	timeLayout     = "20060102T150405.000Z"
)

// Folders is the number of folders that backups use in a bucket.
const Folders = 2

// ID identifies a backup or a blob.
type ID struct {
	Generation int // rises when another server takes the bucket over, or after a restore
	number     int // rises with each backup
	Time       time.Time
	random     string
}

// at returns a new ID in the same position.
func (id ID) at(t time.Time) ID {
	return ID{id.Generation, id.number, t.UTC().Truncate(time.Millisecond), rand.Text()[:12]}
}

// position is the beginning of the ID's text.
func (id ID) position() string { return fmt.Sprintf("%06d-%010d", id.Generation, id.number) }

// String returns a text that sorts in the order of backups.
func (id ID) String() string {
	return id.position() + "-" + id.Time.Format(timeLayout) + "-" + id.random
}

func (id ID) manifestName() string { return manifestFolder + "/" + id.String() }

var objectName = regexp.MustCompile(`^\w+/(\d{6})-(\d{10})-([\dT.]+Z)-(\w+)`)

// idOf returns the ID with which an object's name begins. Objects without one are not this package's.
func idOf(object string) (ID, bool) {
	m := objectName.FindStringSubmatch(object)
	if m == nil {
		return ID{}, false
	}
	generation, _ := strconv.Atoi(m[1]) // digits
	number, _ := strconv.Atoi(m[2])
	t, err := time.Parse(timeLayout, m[3])
	return ID{generation, number, t, m[4]}, err == nil
}

// backupsIn returns the backups of a listing, in order.
func backupsIn(objects map[string]int64) (all []ID) {
	for _, name := range slices.Sorted(maps.Keys(objects)) {
		if id, ok := idOf(name); ok && id.manifestName() == name {
			all = append(all, id)
		}
	}
	return all
}

// List returns the backups in a bucket, oldest first.
func List(ctx context.Context, b bucket.Bucket) ([]ID, error) {
	objects, err := b.List(ctx, manifestFolder, "")
	return backupsIn(objects), err
}

// Latest returns the last of the backups that is not after t.
func Latest(all []ID, t time.Time) (ID, bool) {
	for _, id := range slices.Backward(all) {
		if !id.Time.After(t) {
			return id, true
		}
	}
	return ID{}, false
}
