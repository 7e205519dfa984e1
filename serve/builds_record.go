package serve

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/supervisor"
)

const (
	// recordFile holds a datadir.Builds. It is among the secrets because every kind of backup has those.
	recordFile = datadir.BuildRecord
	// rejectedLink names the build that was rolled back last. Unlike recordFile, it can be written to a full disk, and
	// outlasts the restore of an earlier backup.
	rejectedLink = "rejected"
	// maxRejected is the number of rolled-back builds that are remembered.
	maxRejected = 32
)

// record returns the zero value if there is no record, as before release 0.12.0, and with an error.
func (bs builds) record() (r datadir.Builds, err error) {
	raw, err := os.ReadFile(bs.dir.Path(recordFile))
	if err == nil {
		err = json.Unmarshal(raw, &r)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return datadir.Builds{}, fmt.Errorf("read %s: %w", bs.dir.Path(recordFile), err)
	}
	return r, nil
}

// rejected returns the builds that were rolled back, the latest last.
func (bs builds) rejected() []string {
	r, _ := bs.record() // a start reports the error
	if last := bs.linked(rejectedLink); last != "" && !slices.Contains(r.Rejected, last) {
		return append(r.Rejected, last)
	}
	return r.Rejected
}

func (bs builds) isRejected(id string) bool { return slices.Contains(bs.rejected(), id) }

// reject records that a build was rolled back, so that only a reload deploys it again. Call writeRecord afterwards.
func (bs builds) reject(id string) error { return bs.link(rejectedLink, id) }

// leadsBack reports whether a change to a build is a rollback, whichever command makes it.
func (bs builds) leadsBack(id string) bool {
	return id == bs.linked(previousLink) && id != bs.linked(displacedLink)
}

// link points a link to a build, which need not be in the data directory.
func (bs builds) link(link, id string) error {
	return replaceLink(filepath.Join(buildsDir, id), bs.dir.Path(link))
}

// writeRecord brings recordFile up to date with the links.
func (bs builds) writeRecord() error {
	r := datadir.Builds{Current: bs.linked(currentLink)}
	r.Rejected = slices.DeleteFunc(bs.rejected(), func(id string) bool { return id == r.Current })
	r.Rejected = r.Rejected[max(0, len(r.Rejected)-maxRejected):]
	if was, err := bs.record(); err == nil && was.Current == r.Current && slices.Equal(was.Rejected, r.Rejected) {
		return nil
	}
	raw, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return supervisor.WriteFile(bs.dir.Path(recordFile), raw)
}

// recordBuilds follows each start and each reload. The server can do without the record, as it must on a full disk.
// deployed is false if the attempt was rejected, so that the next one is judged alike.
func (srv *server) recordBuilds(deployed bool) {
	err := srv.builds.writeRecord()
	if id := srv.current.identify(srv.state.Program); id != "" && deployed {
		err = errors.Join(err, srv.builds.link(installedLink, id))
	}
	if err != nil {
		srv.log.Warn().Err(err).Msg("cannot record which build runs, and which were rolled back")
	}
}
