package pack

import (
	"io"
	"os"
	"path/filepath"

	"github.com/limpet-games/limpet/release/source"
)

// licenseMeta makes Unity import the license. It warns about any file of a package that has no .meta file.
const licenseMeta = "fileFormatVersion: 2\nguid: 5d0c7b1e9a3f4c62b8e47a10f6d2c935\n"

// Clients writes the client libraries to out: the JavaScript client for npm, which does not install from Git URLs by
// default, the Unity package for "Add package from tarball", and the Godot addon, which is unpacked into a project.
// work is a scratch directory.
func Clients(r source.Release, out, work string) error {
	npm, unity, addons := filepath.Join(work, "npm", "package"), filepath.Join(work, "unity", "package"), filepath.Join(work, "addons")
	for top, dir := range map[string]string{
		npm: "web/client/", unity: "engines/csharp/Limpet/", filepath.Join(addons, "limpet"): "engines/godot/addons/limpet/",
	} {
		if err := Copy(r, top, dir, dir, "LICENSE"); err != nil {
			return err
		}
	}
	meta := filepath.Join(unity, "LICENSE.meta")
	if err := os.WriteFile(meta, []byte(licenseMeta), 0o644); err != nil {
		return err
	}
	if err := os.Chmod(meta, 0o644); err != nil { // whatever the umask is
		return err
	}
	if err := Write(out, "limpet-client-"+r.Version+".tgz", func(w io.Writer) error { return Tar(w, npm, r.Time) }); err != nil {
		return err
	}
	if err := Write(out, "limpet-csharp-"+r.Version+".tgz", func(w io.Writer) error { return Tar(w, unity, r.Time) }); err != nil {
		return err
	}
	return Write(out, "limpet-godot-"+r.Version+".zip", func(w io.Writer) error { return Zip(w, addons, r.Time) })
}
