package serve

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/limpet-games/limpet/internal/base/sys/atomicfile"
	"github.com/limpet-games/limpet/internal/base/sys/textfile"
	"github.com/limpet-games/limpet/internal/ops/rollout"
	"github.com/limpet-games/limpet/internal/program/cli"
)

// rolloutInCluster deploys this executable, or the one that the order names, to the cluster that install has made this machine a
// part of. It installs it only here: no node may write the program of its machine.
func (a *app) rolloutInCluster(ctx context.Context, o cli.RolloutOrder) error {
	c, file, installed := o.Cluster, self, service{name: a.name}.program()
	if len(c.Nodes) == 1 && isExecutable(c.Nodes[0]) {
		file, c.Nodes = c.Nodes[0], nil
	}
	c.OneProgram, c.Reload = true, os.Getenv("MAINPID") != "" // which systemd sets for ExecReload
	switch {
	case o.Undo && file != self:
		return errUndoWithFile
	case o.Undo || sameContents(file, installed):
		return o.Run()
	}
	if err := a.checkGame(ctx, file, o.Force); err != nil {
		return err
	}
	c.Install = func() (restore func() error, err error) { return installProgram(installed, file) }
	return o.Run()
}

func isExecutable(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && (info.Mode()&0o111 != 0 || filepath.Base(path) != path)
}

// checkGame returns an error unless a file is a build of this game. Once it is installed, operators run their commands with it.
func (a *app) checkGame(ctx context.Context, file string, force bool) error {
	if file == self {
		return nil
	}
	file, err := filepath.Abs(file)
	if err == nil {
		err = checkExecutable(file)
	}
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "limpet-rollout-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	ctx, cancel := context.WithTimeout(ctx, rollout.DefaultWithin)
	defer cancel()
	var m manifest
	raw, err := output(exec.CommandContext(ctx, file, unpackCommand, filepath.Join(dir, "pages")))
	if err == nil {
		err = json.Unmarshal(textfile.FindJSON(raw, `{"game":`), &m)
	}
	if err != nil {
		return fmt.Errorf("the executable does not run, or is not from limpet build: %w", err)
	}
	return a.checkName(m, force)
}

// installProgram replaces an installed program with a file. restore puts the replaced one back.
func installProgram(installed, file string) (restore func() error, err error) {
	source, _, err := openExecutable(file)
	if err != nil {
		return nil, err
	}
	defer func() { _ = source.Close() }()
	kept := replacedProgram(installed)
	_ = os.Remove(kept) // otherwise Link fails
	if err = os.Link(installed, kept); err == nil {
		err = atomicfile.Copy(installed, atomicfile.Options{Mode: 0o755}, source)
	}
	if errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("cannot replace %s: use sudo", installed)
	}
	return func() error { return os.Rename(kept, installed) }, err
}
