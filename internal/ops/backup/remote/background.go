package remote

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
)

// maxRemembered limits Manifest.Remembered.
const maxRemembered = 20

// fileVersion is a version of a background file that has been uploaded.
type fileVersion struct {
	Name string `json:"name"`
	storedFile
}

func indexOfVersion(all []fileVersion, name, version string) int {
	return slices.IndexFunc(all, func(v fileVersion) bool { return v.Name == name && v.Version == version })
}

// sendInBackground starts the upload of a file, unless another is under way. If the bucket still has that version, it is
// only verified: it may have expired, or its damage may be the reason for a restore.
func (a *attempt) sendInBackground(f File) {
	if a.sending != nil {
		return
	}
	u, position, pruning, remembered := a.Uploader, a.next, a.pruning, slices.Clone(a.remembered)
	u.sending = startJob(func(ctx context.Context) (fileVersion, error) {
		if i := indexOfVersion(remembered, f.Name, f.Version); i >= 0 {
			await(ctx, pruning) // it may delete the blob; no other starts until this job is collected
			if err := remembered[i].copyTo(ctx, u.cfg.Bucket, io.Discard); !isDamage(err) {
				return remembered[i], err
			}
		}
		b, err := u.upload(ctx, position, f.Write)
		return fileVersion{f.Name, storedFile{b, f.Version}}, err
	})
}

// collectSent takes the result of a background upload that has ended.
func (a *attempt) collectSent() {
	if a.sending == nil || a.sending.isRunning() {
		return
	}
	sent, err := a.sending.result, a.sending.err
	a.sending = nil
	if err != nil {
		a.cfg.Log.Error().Err(err).Str("file", sent.Name).Msg("backups go on without a file")
		a.update(func() { a.sendErr = fmt.Errorf("back up %s: %w", sent.Name, err) })
		return
	}
	if i := indexOfVersion(a.remembered, sent.Name, sent.Version); i >= 0 {
		a.remembered = slices.Delete(a.remembered, i, i+1)
	}
	a.remembered = slices.Insert(a.remembered[:min(len(a.remembered), maxRemembered-1)], 0, sent)
	a.files[sent.Name] = sent.storedFile
}

// await waits for a job, if there is one, and reports whether it has succeeded.
func await[T any](ctx context.Context, j *job[T]) bool {
	if j == nil {
		return false
	}
	select {
	case <-j.done:
		return j.err == nil
	case <-ctx.Done():
		return false
	}
}

// WithPending adds to a manifest's Files those of its pending files that the newest of the backups knows to have arrived.
func (r Repository) WithPending(ctx context.Context, m Manifest, all []ID) (Manifest, error) {
	if len(m.Pending) == 0 {
		return m, nil
	}
	_, newest, err := r.findManifest(ctx, all, func(Manifest) bool { return true })
	if err != nil {
		return m, err
	}
	m.Files = maps.Clone(m.Files)
	for name, version := range m.Pending {
		if i := indexOfVersion(newest.Remembered, name, version); i >= 0 {
			m.Files[name] = newest.Remembered[i].storedFile
		}
	}
	return m, nil
}
