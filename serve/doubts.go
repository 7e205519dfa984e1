package serve

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/alert"
	"github.com/limpet-games/limpet/internal/ops/backup/bucket/s3"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
)

// A valid setting may still mean something else to the operator than to the server. The rules for such values are:
//
//   - A value that a server already runs with never prevents a start or an install. The log and ps show the doubt.
//   - install rejects a new one, because somebody is there to answer.
//   - serve rejects a new one only if it would do harm before anybody reads the log.

// doubt is a setting that probably means something else.
type doubt struct {
	flag, value string // the value may be secret
	question    string
	// forcible is set if there is no other way to write the value, so that install accepts it with --force.
	forcible bool
}

func (d doubt) String() string { return "--" + d.flag + " " + d.question }

func (s *settings) findDoubts() (all []doubt) {
	for _, d := range []doubt{{flag: "backup-keep", value: s.given("backup-keep")}, {flag: "keep-rooms", value: s.keepRooms()}} {
		if _, question, ok := flags.MayMeanMonths(d.value); ok {
			d.question = question
			all = append(all, d)
		}
	}
	add := func(applies bool, flag, question string) {
		if applies {
			all = append(all, doubt{flag: flag, value: s.given(flag), question: question, forcible: true})
		}
	}
	add(all == nil && s.flags.IsSet("backup-keep") && s.backups.Keep < s.backups.Every, "backup-keep",
		"is shorter than --backup-every, so no history is kept: are the two swapped?")
	add(alert.SuitsOnlyHeartbeats(s.given("alert-url")), "alert-url",
		"names a service that takes every message for a sign of health: is it meant as --heartbeat-url?")
	add(alert.SuitsOnlyMessages(s.given("heartbeat-url")), "heartbeat-url",
		"names a chat, which does not notice silence: is it meant as --alert-url?")
	add(hasTemporaryCredentials(s.backupTo), "backup-to",
		"has a session token, as from AWS_SESSION_TOKEN, so the backups end when that expires: use a permanent access key")
	return all
}

// keepRooms returns the hosts' --keep-rooms.
func (s *settings) keepRooms() string { return valueOf(s.hostArgs, "keep-rooms", "") }

func hasTemporaryCredentials(to offsite.Destination) bool {
	cfg, err := s3.Parse(string(to), os.Getenv)
	return err == nil && cfg.IsTemporary()
}

// questionInstall returns an error for doubtful values that are not installed yet, and otherwise sets s.doubts.
func (s *settings) questionInstall(dir datadir.Dir, k *keeper, force bool) error {
	for _, d := range s.findDoubts() {
		isRestored := s.inherited && (s.flags.FromEnv(d.flag) || !s.flags.IsSet(d.flag))
		switch {
		case k.has(d.flag, d.value), isRestored:
		case !d.forcible:
			return errors.New(d.String())
		case !force:
			return fmt.Errorf("%s (or use --force to proceed anyway)", d)
		}
	}
	return s.noteDoubts(dir)
}

// keepRoomsFile has the --keep-rooms of the last start. A new server lacks it, and so does one of 0.11.0.
const keepRoomsFile = "keep-rooms"

// questionStart returns an error for a new value that would do harm at once, and otherwise sets s.doubts.
func (s *settings) questionStart(dir datadir.Dir) error {
	if _, question, ok := flags.MayMeanMonths(s.keepRooms()); ok {
		switch last, err := os.ReadFile(dir.Path(keepRoomsFile)); {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return err
		case string(last) != s.keepRooms():
			return errors.New("--keep-rooms " + question)
		}
	}
	err := s.noteDoubts(dir)
	if months, _, ok := flags.MayMeanMonths(s.given("backup-keep")); ok {
		s.backups.Keep = months
		s.doubts = append(s.doubts, "until --backup-keep is clear, backups are kept for the longer time")
	}
	return err
}

// noteDoubts sets s.doubts, unless it rejects the destination.
func (s *settings) noteDoubts(dir datadir.Dir) error {
	if s.namesStrayFolder(dir) {
		return fmt.Errorf("--backup-to %.80q would be a new folder in the current directory: write s3://BUCKET/PATH for a bucket, "+
			"an absolute path for a directory, or off", s.given("backup-to"))
	}
	for _, d := range s.findDoubts() {
		s.doubts = append(s.doubts, d.String())
	}
	if s.backupTo.IsDir() && onSameDisk(string(s.backupTo), string(dir)) {
		s.doubts = append(s.doubts, fmt.Sprintf("--backup-to %s is on the same disk as the data, and would be lost with it: "+
			"mount another disk there, or use s3://BUCKET/PATH", s.backupTo))
	}
	return nil
}

// namesStrayFolder reports whether --backup-to is like my-bucket/game or none, and has never been a directory.
func (s *settings) namesStrayFolder(dir datadir.Dir) bool {
	given := s.given("backup-to")
	isPlainlyAPath := filepath.IsAbs(given) || strings.HasPrefix(given, ".") || strings.HasPrefix(given, "file://")
	if !s.backupTo.IsDir() || isPlainlyAPath {
		return false
	}
	last, err := offsite.LastDestination(dir)
	return err == nil && last != s.backupTo && absent(string(s.backupTo))
}

// onSameDisk reports whether two directories are, or would be created, in one file system. A network file system may hang,
// which shows that it is another.
func onSameDisk(a, b string) bool {
	same := make(chan bool, 1)
	go func() {
		first, firstErr := statNearest(a)
		second, secondErr := statNearest(b)
		same <- firstErr == nil && secondErr == nil && sameDevice(first, second)
	}()
	select {
	case result := <-same:
		return result
	case <-time.After(5 * time.Second):
		return false
	}
}

// statNearest describes a file or, if it does not exist, the nearest directory above it.
func statNearest(path string) (fs.FileInfo, error) {
	info, err := os.Stat(path)
	if parent := filepath.Dir(path); errors.Is(err, fs.ErrNotExist) && parent != path {
		return statNearest(parent)
	}
	return info, err
}
