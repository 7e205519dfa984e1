package supervisor

import (
	"context"
	"errors"
	"os/exec"
	"runtime"
)

// Spawner starts every child from one OS thread that lives until the last of them has ended: Linux sends a child its
// parent-death signal when the thread that made it ends, not the process.
type Spawner struct {
	requests chan spawnRequest
	done     chan struct{} // closed when Run has returned
}

type spawnRequest struct {
	cmd    *exec.Cmd
	answer chan error // capacity 1
}

// NewSpawner returns a Spawner. Children can start while its Run method runs.
func NewSpawner() *Spawner {
	return &Spawner{requests: make(chan spawnRequest), done: make(chan struct{})}
}

// Run starts children until ctx is done. Stop them first.
func (s *Spawner) Run(ctx context.Context) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	defer close(s.done)
	for {
		select {
		case <-ctx.Done():
			return nil
		case r := <-s.requests:
			r.answer <- r.cmd.Start()
		}
	}
}

// start starts cmd so that it is killed if this process dies, and in another process group, so that a Ctrl-C at the
// terminal reaches the supervisor alone. The caller must call release once the child has exited.
func (s *Spawner) start(cmd *exec.Cmd) (release func(), err error) {
	if release, err = bind(cmd); err != nil {
		return nil, err
	}
	r := spawnRequest{cmd, make(chan error, 1)}
	select {
	case s.requests <- r:
		err = <-r.answer
	case <-s.done:
		err = errors.New("supervisor has ended")
	}
	if err != nil {
		release()
		return nil, err
	}
	return release, nil
}
