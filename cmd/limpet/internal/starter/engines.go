package starter

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/limpet-games/limpet/engines"
)

// WriteCSharpClient writes this version's C# client to a directory, which must be empty or hold that client.
func WriteCSharpClient(dir string) error {
	return writeEngineClient(engines.CSharp, "Runtime/LimpetClient.cs", dir)
}

// WriteGodotAddon writes this version's Godot addon to a directory, which must be empty or hold that addon.
func WriteGodotAddon(dir string) error { return writeEngineClient(engines.Godot, "membership.gd", dir) }

// writeEngineClient copies a client. An earlier version is recognized by the file marker.
func writeEngineClient(client, marker, dir string) error {
	there, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if _, err := os.Stat(filepath.Join(dir, marker)); err != nil && len(there) > 0 {
		return fmt.Errorf("%s contains other files: choose another directory", dir)
	}
	return fs.WalkDir(engines.Files, client, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || strings.HasSuffix(name, ".uid") { // Godot gives scripts their IDs
			return err
		}
		text, err := engines.Files.ReadFile(name)
		if err != nil {
			return err
		}
		return write(filepath.Join(dir, strings.TrimPrefix(name, client)), text)
	})
}
