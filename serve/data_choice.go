package serve

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// Commands without --data find a game in the default directory, or by the link beside that. serve begins no empty game while they
// find the real one, unless --data names a directory that exists. No copy or trial takes the link from the real one.

// realGame returns the known directory other than dir that has the game's rooms, or "".
func realGame(ctx context.Context, game string, dir datadir.Dir) datadir.Dir {
	for _, other := range datadir.Known(game) {
		if isSameFile(string(other), string(dir)) || other.Has(datadir.TestCopy) {
			continue
		}
		last, err := other.ReadState()
		isServices := errors.Is(err, fs.ErrPermission)
		if isServices || err == nil && last.Game == game && holdsGame(ctx, other) {
			return other
		}
	}
	return ""
}

// holdsGame reports whether a directory has rooms, or stands for those in a Redis. Those of a trial do not count.
func holdsGame(ctx context.Context, dir datadir.Dir) bool {
	switch last, err := dir.ReadState(); {
	case last.Trial:
		return false
	case isRestored(dir), err == nil && last.Redis && !last.Unused:
		return true
	case absent(databaseIn(dir)):
		return err == nil && !last.Unused // checkStore reports the loss
	}
	store, err := sqlitestore.OpenReadOnly(ctx, dir.Path(datadir.Store), sqlitestore.Config{})
	if err != nil {
		return true // one that cannot be read may have some
	}
	found, err := hasRooms(ctx, store)
	return errors.Join(err, store.Shut()) != nil || found
}

// isRestored reports whether a restore has filled a directory before a server first ran there.
func isRestored(dir datadir.Dir) bool {
	last, err := dir.ReadState()
	return last.Restored || err != nil && (dir.Has(datadir.RoomsInRedis) || dir.Has(datadir.RestoredSettings) || !absent(databaseIn(dir)))
}

// checkChoice returns an error if --data was probably forgotten or mistyped. It must precede the creation of the directory.
func (s *settings) checkChoice(ctx context.Context, game string, dir datadir.Dir) error {
	isNamed := s.data != ""
	if s.trial || s.testCopy || isNamed && !absent(string(dir)) {
		return nil
	}
	other := realGame(ctx, game, dir)
	if other == "" || isNamed && other.Running() || holdsGame(ctx, dir) {
		return nil
	}
	return fmt.Errorf("the game's data is in %s, and in %s players would start anew: set --data %[1]s\n"+
		"to begin a second game, create its directory first and name that in --data, or set --trial", other, dir)
}

// announce lets commands without --data find this server, unless they must go on finding another.
func (srv *server) announce(ctx context.Context) {
	dir, game := srv.builds.dir, srv.app.name
	def, err := datadir.Default(game)
	if err != nil {
		return // then they cannot look there either
	}
	isSecond := srv.state.Restored || srv.state.Trial || srv.settings.testCopy
	other := realGame(ctx, game, dir)
	if other != "" && (isSecond || other.Running()) {
		if found, _ := datadir.Find(game, ""); !isSameFile(string(found.Dir), string(dir)) {
			srv.log.Warn().Msgf("commands without --data still mean the game in %s: if this server replaces it, move that directory away, and restart", other)
		}
		return
	}
	if found, _ := datadir.Find(game, ""); other != "" && isSameFile(string(found.Dir), string(other)) {
		srv.log.Warn().Msgf("%s has rooms of this game too, but commands without --data now mean %s", other, dir)
	}
	_ = dir.Announce(def) // it fails under the unit, for which install has done it
}
