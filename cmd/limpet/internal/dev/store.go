package dev

import (
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
)

// store returns the directory of the embedded store, or "Redis".
func (c *Cluster) store() string {
	switch {
	case c.cfg.Redis != "":
		return "Redis"
	case !c.cfg.Shared || c.cfg.Roomd == "":
		return c.path("store")
	}
	game, err := filepath.Abs(c.cfg.Roomd) // an import path is told apart by the working directory
	if err != nil {
		game = c.cfg.Roomd
	}
	if real, err := filepath.EvalSymlinks(game); err == nil {
		game = real
	}
	return c.path("stores", fmt.Sprintf("%s-%08x", filepath.Base(game), crc32.ChecksumIEEE([]byte(game))))
}

// noteFormerStore tells the user of a game without a store where its rooms may be: releases up to 0.9.0 have one store
// for all games.
func (c *Cluster) noteFormerStore() {
	_, missing := os.Stat(c.store())
	if _, err := os.Stat(c.path("store")); err == nil && missing != nil && c.cfg.Redis == "" {
		c.out.Event("dev", "this game gets a new store; to use the one that all games have shared, add --data %s", c.cfg.Data)
	}
}
