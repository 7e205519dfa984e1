package host

import (
	"os"
	"strconv"
	"time"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/rooms"
)

// tasksOfTestCopy returns engine.Config.WithholdTask, which is nil unless the serve above this host is a test copy. That has
// its original's data and credentials, so its tasks would repeat the original's payments.
func tasksOfTestCopy() func(rooms.Task) *rooms.TaskError {
	dir := datadir.Dir(os.Getenv(flags.ServeDataVariable))
	if dir == "" {
		return nil
	}
	marker, err := os.Lstat(dir.Path(datadir.TestCopy))
	if err != nil {
		return nil
	}
	runsOwn, _ := strconv.ParseBool(os.Getenv(flags.EnvName("run-tasks"))) // serve has checked it
	return withholdTasks(marker.ModTime(), runsOwn)
}

// withholdTasks withholds the tasks from before a copy was made, and the later ones unless runsOwn is set.
func withholdTasks(copied time.Time, runsOwn bool) func(rooms.Task) *rooms.TaskError {
	return func(t rooms.Task) *rooms.TaskError {
		switch {
		case t.Age >= time.Since(copied):
			return &rooms.TaskError{Text: "a test copy does not run the tasks of its original"}
		case !runsOwn:
			return &rooms.TaskError{Text: "a test copy runs tasks only with serve --run-tasks"}
		}
		return nil
	}
}
