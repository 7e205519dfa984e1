package engines

import (
	"io/fs"
	"regexp"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/base/sys/version"
)

// Unity ignores a file of a package from Git that has no .meta file, and one whose GUID another file has.
func TestUnityImportsEveryFile(t *testing.T) {
	guids, guid := map[string]bool{"": true}, regexp.MustCompile(`(?m)^guid: [0-9a-f]{32}$`)
	err := fs.WalkDir(Files, CSharp, func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == CSharp || strings.HasPrefix(d.Name(), ".") { // Unity ignores hidden files
			return err
		}
		if asset, ok := strings.CutSuffix(name, ".meta"); ok {
			_, err := fs.Stat(Files, asset)
			return err
		}
		meta, err := Files.ReadFile(name + ".meta")
		id := string(guid.Find(meta))
		if guids[id] {
			t.Errorf("%s.meta needs a GUID of its own", name)
		}
		guids[id] = true
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

func TestClientsHaveLimpetsVersion(t *testing.T) {
	for _, name := range []string{CSharp + "/package.json", CSharp + "/Runtime/Identity.cs", Godot + "/client.gd"} {
		if text, err := Files.ReadFile(name); err != nil || !strings.Contains(string(text), version.Limpet+`"`) {
			t.Errorf("%s lacks the version %s: %v", name, version.Limpet, err)
		}
	}
}
