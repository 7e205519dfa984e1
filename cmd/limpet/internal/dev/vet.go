package dev

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"strings"

	"github.com/limpet-games/limpet/cmd/limpet/internal/vet"
)

// vet shows the findings in the game's source in the web clients. The game still runs.
func (c *Cluster) vet(ctx context.Context) {
	if c.cfg.Roomd == "" || isProgram(c.cfg.Roomd) {
		return
	}
	var findings []string
	packages, err := List(goCommand(ctx, c.cfg.Roomd, "list", "-deps", "-json="+vet.ListFields))
	if err == nil {
		findings, err = vet.Lines(packages)
	}
	if err != nil && ctx.Err() == nil {
		c.out.Event("dev", "vet: %v", err)
	}
	c.news.change(func(n *notice) { n.Vet = strings.Join(findings, "\n") })
}

// List returns the output of a "go list" command.
func List(list *exec.Cmd) ([]byte, error) {
	var stderr bytes.Buffer
	list.Stderr = &stderr
	packages, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w\n%s", err, bytes.TrimSpace(stderr.Bytes()))
	}
	return packages, nil
}
