package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/judge"
	"github.com/limpet-games/limpet/internal/ops/rehearsal"
	"github.com/limpet-games/limpet/internal/ops/rollout"
	"github.com/limpet-games/limpet/snapshot/redisstore"
)

// A start with another build is a deploy, because that is how a container is updated. No host runs then, so there is a
// rehearsal but no canary. If the build fails it, the hosts and the pages are those of the last build: the old container is
// gone, so to exit would be an outage. This process and the gateway keep the new build, as they do in a rollback.

const (
	// installedLink names the build that the server's executable had at the last start or reload that was not rejected.
	installedLink = "installed"
	// acceptedLink names a build that install has checked, or was forced to take. It lasts until that build has started.
	acceptedLink = "accepted"
	// displacedLink names a build that a start with an outdated executable has replaced. To return to it is no rollback.
	displacedLink = "displaced"
)

// starter chooses the build with which a server starts.
type starter struct {
	settings *settings
	builds   builds
	log      zerolog.Logger
}

// lastBuild returns the build that has last served the rooms, if it is at hand. On a new machine, that is the one which a
// restore has downloaded.
func (st starter) lastBuild(ctx context.Context, inUse ...build) (build, bool) {
	bs := st.builds
	if bs.linked(currentLink) != "" || absent(bs.restored()) {
		return bs.at(currentLink)
	}
	var b build
	file, err := os.Open(bs.restored())
	if err == nil {
		defer func() { _ = file.Close() }()
		b, err = bs.add(ctx, file, inUse...)
	}
	if err == nil {
		err = bs.publish(b, inUse...)
	}
	if err != nil {
		st.log.Warn().Err(err).Msg("cannot use the build of the restored backup")
	}
	return b, err == nil
}

// restored returns where a restore leaves the backup's build.
func (bs builds) restored() string { return bs.dir.Path(datadir.RestoredBuild, bs.name) }

// isBarred reports whether a build was rolled back, and nobody has asked for it since.
func (bs builds) isBarred(id string) bool {
	return bs.isRejected(id) && id != bs.linked(currentLink) && id != bs.linked(acceptedLink)
}

// avoidRejected executes the last build if this executable was rolled back, and then returns only on failure. That needs
// no space on the disk. --accept-build does not prevent it, because the flag may date from before the rollback.
func (st starter) avoidRejected(ctx context.Context) error {
	if len(st.builds.rejected()) == 0 { // then the executable need not be hashed
		return nil
	}
	id := selfID()
	if !st.builds.isBarred(id) {
		return nil
	}
	if last, ok := st.lastBuild(ctx); ok {
		return fmt.Errorf("run %s: %w", last.program, execute(last.program))
	}
	if st.settings.acceptBuild == id {
		return nil
	}
	return fmt.Errorf("build %s was rolled back, and the build that replaced it is not here: start that one\n%s", version.Program(), acceptAdvice(id))
}

func acceptAdvice(id string) string {
	return fmt.Sprintf("to deploy it anyway, start it with --accept-build %s, or with %s", id, setting("accept-build", id))
}

// deploy publishes own or, if that fails its rehearsal, the last build. notDeployed is the text of an alert if players
// get an earlier build than the operator may expect.
func (st starter) deploy(ctx context.Context, own build) (current build, notDeployed string, err error) {
	bs := st.builds
	record, err := bs.record()
	if err != nil {
		st.log.Warn().Err(err).Msg("cannot tell which builds were rolled back")
	}
	lastID := cmp.Or(bs.linked(currentLink), record.Current)
	if lastID == own.id {
		return own, st.whyReplaced(own), st.publish(own, own)
	}
	// An executable that nobody has replaced since a reload is merely outdated.
	installed := bs.linked(installedLink)
	outdated := installed == own.id
	rollsBack := bs.leadsBack(own.id) && installed != "" && !outdated
	acceptID := own.id
	if bs.leadsBack(own.id) {
		acceptID = rehearsal.RollbackID(own.id, lastID)
	}
	accepted := st.settings.acceptBuild == acceptID || bs.linked(acceptedLink) == own.id
	check := rollout.Rehearsal{Programs: programs{st.settings, bs.dir}, To: own.ref(), RollsBack: rollsBack}
	last, kept := st.lastBuild(ctx, own)
	if kept {
		check.From = last.ref()
	}
	switch {
	case accepted:
		st.log.Info().Str("build", own.Version).Msg("this build is accepted, so it starts without a rehearsal")
		err = nil
	case kept || lastID != "":
		st.awaitRedis(ctx)
		err = st.rehearse(ctx, check)
	default:
		err = st.rehearseUnknown(ctx, check)
	}
	switch {
	case err == nil && rollsBack:
		return own, "", errors.Join(bs.reject(lastID), st.publish(own, own))
	case err == nil && outdated && kept:
		if !accepted {
			notDeployed = fmt.Sprintf("build %s is back, because the executable was not replaced after the rollout of build %s; "+
				"roll out the build that you want", own.Version, last.Version)
		}
		return own, notDeployed, errors.Join(bs.link(displacedLink, last.id), st.publish(own, own))
	case err == nil:
		return own, "", st.publish(own, own)
	case !kept:
		return own, "", fmt.Errorf("%w\nthe previous build is not here to take its place; %s", err, acceptAdvice(acceptID))
	}
	st.log.Error().Err(err).Msg("the rehearsal has failed")
	notDeployed = fmt.Sprintf("build %s keeps running, because %s; %s", last.Version, rehearsal.Summarize(err), acceptAdvice(acceptID))
	return last, notDeployed, st.publish(last, own)
}

func (st starter) publish(b, own build) error {
	if err := st.builds.publish(b, own); err != nil {
		return fmt.Errorf("publish pages: %w", err)
	}
	return nil
}

// whyReplaced says why own runs if avoidRejected has executed it, and otherwise returns "".
func (st starter) whyReplaced(own build) string {
	program, err := daemon.Program()
	if err != nil || !st.builds.isBarred(own.identify(program)) {
		return ""
	}
	return fmt.Sprintf("build %s keeps running, because %s was rolled back; to deploy it again, run that file's rollout command", own.Version, program)
}

func (st starter) rehearse(ctx context.Context, r rollout.Rehearsal) error {
	if st.settings.redis == "" && absent(databaseIn(st.builds.dir)) {
		return nil
	}
	st.log.Info().Str("build", r.To.Name).Msg("rehearsing this build before it starts")
	return r.Run(ctx, rollout.Policy{}, func(text string) { st.log.Info().Msg(text) })
}

// rehearseUnknown is for a store whose last build is unknown, as on Redis without a volume. This may be a mere restart, which
// neither a broken room nor an outage of the store must prevent.
func (st starter) rehearseUnknown(ctx context.Context, r rollout.Rehearsal) error {
	r.OnlyLosses = true
	err := st.pingRedis()
	if err == nil {
		err = st.rehearse(ctx, r)
	}
	if _, loses := errors.AsType[*rehearsal.LossError](err); err == nil || loses || judge.Names(err) != nil {
		return err
	}
	st.log.Warn().Err(err).Msg("starting without a rehearsal")
	return nil
}

// awaitRedis gives a Redis that starts together with the server some time. The rehearsal reports if it stays away.
func (st starter) awaitRedis(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for ctx.Err() == nil && st.pingRedis() != nil {
		retry.Sleep(ctx, time.Second)
	}
}

// pingRedis returns nil if the server's Redis responds, or if it has none.
func (st starter) pingRedis() error {
	if st.settings.redis == "" {
		return nil
	}
	err := st.settings.withRedis(func(ctx context.Context, store *redisstore.Store) error {
		_, err := store.Used(ctx)
		return err
	})
	return cmp.Or(errors.Unwrap(err), err) // withRedis speaks of a move
}
