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

// samplesOnly is a file in the data directory. It exists if the store there was created for the sample games alone.
const samplesOnly = "store-has-samples-only"

// noteFormerStore tells the user of a game without a store where its rooms may be: releases up to 0.9.0 keep the rooms
// of all games in what is now the store of the samples.
func (c *Cluster) noteFormerStore() error {
	exists := func(path string) bool {
		_, err := os.Stat(path)
		return err == nil
	}
	switch {
	case c.cfg.Redis != "" || !c.cfg.Shared || exists(c.store()):
	case c.cfg.Roomd == "":
		return os.WriteFile(c.path(samplesOnly), nil, 0o600)
	case exists(c.path("store")) && !exists(c.path(samplesOnly)):
		c.out.Event("dev", "this game starts without saved rooms; if you ran it with Limpet 0.9.0 or earlier, --data %s has them", c.cfg.Data)
	}
	return nil
}
