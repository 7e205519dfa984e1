//go:build linux

package recovery

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
)

var seeds = flag.Int("seeds", 5, "runs of TestCopyNeverHarmsItsOriginal; 15 cover each way to copy with each fate of the original")

func upTo(r *rand.Rand, d time.Duration) time.Duration { return time.Duration(r.Int64N(int64(d))) }

func TestCopyNeverHarmsItsOriginal(t *testing.T) {
	ways := []string{"latest", "time", "file", "folder", "carried"}
	fates := []func(original, duplicate *server, r *rand.Rand){originalRuns, originalIsHeldUp, originalIsLostAndReturns}
	for seed := range *seeds {
		way, fate := ways[seed%len(ways)], fates[seed%len(fates)]
		t.Run(fmt.Sprint(seed, "-", way), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, original := rand.New(rand.NewPCG(uint64(seed), 0)), newOriginal(t)
				earlier := original.now()
				original.operate(r)
				time.Sleep(time.Second + upTo(r, remote.Interval))
				original.stop()
				if seed%len(fates) == 0 {
					original.start()
					time.Sleep(upTo(r, remote.Interval))
				} else { // an old head proves nothing, because either clock may be wrong
					time.Sleep(upTo(r, time.Hour))
				}
				duplicate := newMachine(t, original.bucket)
				if way == "folder" {
					must(t, os.CopyFS(string(duplicate.dir), os.DirFS(string(original.dir))))
				} else {
					duplicate.restore(original, earlier[way])
				}
				lasting := original.lasting()
				duplicate.has(lasting)
				duplicate.start()
				duplicate.operate(r)

				fate(original, duplicate, r)
				original.has(lasting)

				original.operate(r)
				lasting = original.lasting()
				original.stop()
				original.restore(original, earlier[[]string{"time", "file", "carried"}[r.IntN(3)]])
				original.start()
				original.has(lasting)
				original.does(speaks)
			})
		})
	}
}

func originalRuns(original, duplicate *server, _ *rand.Rand) {
	for range 40 {
		original.does(speaks)
		duplicate.does(isSilent)
		time.Sleep(5 * time.Second)
	}
}

// originalIsHeldUp has the original miss backups, by a late start and perhaps by an outage of the bucket.
func originalIsHeldUp(original, duplicate *server, r *rand.Rand) {
	t, bucket := original.t, original.bucket
	if r.IntN(2) == 0 {
		time.Sleep(remote.Interval)
		must(t, os.Rename(bucket, bucket+".away"))
		time.Sleep(remote.Interval + upTo(r, 5*time.Minute))
		must(t, os.Rename(bucket+".away", bucket))
	}
	time.Sleep(remote.Interval + upTo(r, remote.Grace-2*time.Second))
	original.start()
	time.Sleep(remote.Interval)
	duplicate.does(isSilent)

	original.stop()
	time.Sleep(4 * time.Minute)
	duplicate.does(onlyAlerts) // it is outdated by now
	original.start()
	original.does(speaks)
}

func originalIsLostAndReturns(original, duplicate *server, r *rand.Rand) {
	t, before, lasting := original.t, time.Now().Add(-time.Second), original.lasting()
	duplicate.does(isSilent)
	time.Sleep(2 * time.Minute)
	duplicate.does(speaks)

	all := r.IntN(2) == 0
	third := newMachine(t, original.bucket)
	notes := third.restore(original, Request{At: before, AllDeletions: all})
	deletions := func(lasting string) string { return strings.Split(lasting, "\n")[1] }
	applied, named := deletions(third.lasting()) != deletions(lasting), strings.Contains(notes, "NOT be deleted here: user-")
	if applied != all || named == all {
		t.Fatalf("with AllDeletions %t, another server's deletions are applied: %t\n%s", all, applied, notes)
	}

	original.start()
	original.does(onlyAlerts)
	_, err := offsite.TakeOver(original.dir)
	must(t, err)
	time.Sleep(2 * remote.Interval)
	original.does(speaks)
	duplicate.does(onlyAlerts)
}

func TestRestoreWithoutABucketKeepsSecretsAndBans(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newOriginal(t)
		s.stop()
		must(t, os.Remove(s.dir.Path(datadir.BackupURL)))
		earlier := s.now()["carried"]
		s.operate(rand.New(rand.NewPCG(1, 0)))
		lasting := s.lasting()
		s.restore(s, earlier)
		s.has(lasting)
		if got := contents(t, s.dir.Path(datadir.EarlierSecrets))[datadir.OpsTokens]; got != "first" {
			t.Errorf("the backup's token is kept as %q", got)
		}
		if notes := newMachine(t, "").restore(s, earlier); !strings.Contains(notes, "revoked") {
			t.Errorf("a new machine has old secrets without a warning:\n%s", notes)
		}
	})
}

func TestTestCopyLeavesNothingToARealRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		original := newOriginal(t)
		original.stop()
		if _, err := restore(t, Request{Dir: original.dir, TestCopy: true}); err == nil {
			t.Error("a test copy has replaced its original")
		}
		for way, r := range original.now() {
			trial := newMachine(t, original.bucket)
			r.TestCopy = true
			trial.restore(original, r)
			if _, err := offsite.TakeOver(trial.dir); err == nil || trial.dir.Has(datadir.BackupURL) {
				t.Errorf("%s: the test copy can reach the bucket", way)
			}
			if s, _ := offsite.ReadSettings(trial.dir); len(s.Variables) > 0 { // a file has none
				t.Errorf("%s: the test copy has %v", way, s.Variables)
			}
			trial.operate(rand.New(rand.NewPCG(1, 0)))
			r.TestCopy = false
			trial.restore(original, r)
			trial.has(original.lasting())
			if trial.dir.Has(datadir.TestCopy) {
				t.Errorf("%s: it is still a test copy", way)
			}
		}
	})
}
