package history_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
)

func TestFileOutlivesItsProcess(t *testing.T) {
	path := filepath.Join(t.TempDir(), "history", "host-1")
	synctest.Test(t, func(t *testing.T) {
		// next checks what a process that starts now would find.
		next := func(want string) {
			t.Helper()
			f := history.File{Path: path, Log: newLog()}
			err := f.Load()
			var got []history.What
			for _, e := range f.Log.Find(history.Filter{Players: true}).Events {
				got = append(got, e.What)
			}
			if fmt.Sprint(got, err) != want {
				t.Errorf("got %v, %v; want %s", got, err, want)
			}
		}
		next("[] <nil>")
		f, failures := history.File{Path: path, Log: newLog()}, make(chan error, 10)
		ctx, stop := context.WithCancel(t.Context())
		go f.Run(ctx, func(err error) { failures <- err })
		synctest.Wait()
		f.Log.Add(history.Event{What: history.Joined, User: "ann"})
		time.Sleep(6 * time.Second)
		next("[node_lost joined] <nil>")

		if err := os.MkdirAll(path+".new/in-the-way", 0o700); err != nil { // so that saves fail
			t.Error(err)
		}
		f.Log.Add(history.Event{What: history.Drain})
		time.Sleep(time.Minute + time.Second)
		next("[node_lost joined] <nil>")
		if err := os.RemoveAll(path + ".new"); err != nil || len(failures) != 1 {
			t.Errorf("%d failures were reported, want 1; %v", len(failures), err)
		}
		stop()
		synctest.Wait()
		next("[drain joined] <nil>")

		if err := os.MkdirAll(path+".new/in-the-way", 0o700); err != nil {
			t.Error(err)
		}
		f.Run(ctx, func(error) {})
		next("[drain node_ended joined] <nil>")

		raw, err := os.ReadFile(path)
		raw[len(raw)/2] ^= 1
		if err := errors.Join(err, os.WriteFile(path, raw, 0o600)); err != nil {
			t.Fatal(err)
		}
		next("[] " + path + " is damaged")
	})
}
