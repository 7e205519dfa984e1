// Command release builds a release: archives, Debian packages, a container image, a Helm chart, the client
// libraries, and their checksums. The build is reproducible on any machine. "make release" runs it.
package main

import (
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/limpet-games/limpet/release/pack"
	"github.com/limpet-games/limpet/release/source"
)

// all platforms that a release has programs for.
const all = "linux/amd64,linux/arm64,darwin/amd64,darwin/arm64,windows/amd64,windows/arm64"

func main() {
	sources := flag.String("sources", "..", "the repository's top `directory`")
	out := flag.String("out", "../dist", "empty or new `directory` for the files")
	snapshot := flag.Bool("snapshot", false, "build from the working tree, without a tag")
	platforms := flag.String("platforms", all, "`platforms` of a snapshot; must include a Linux one")
	render := flag.Bool("manifests", false, "only regenerate deploy/kubernetes from the chart")
	flag.Parse()
	var err error
	if *render {
		err = manifests(*sources)
	} else {
		err = run(*sources, *out, strings.Split(*platforms, ","), *snapshot)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

// release makes the files of one.
type release struct{ source.Release }

func run(sources, out string, platforms []string, snapshot bool) error {
	found, err := source.Of(sources, snapshot)
	if err != nil {
		return err
	}
	r := release{found}
	if !snapshot && strings.Join(platforms, ",") != all {
		return errors.New("a release is for all platforms")
	}
	if err := os.MkdirAll(out, 0o755); err != nil {
		return err
	}
	if old, err := os.ReadDir(out); err != nil {
		return err
	} else if len(old) > 0 {
		return fmt.Errorf("%s is not empty", out)
	}
	work, err := os.MkdirTemp("", "limpet-release-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)

	var staged string            // the files of one platform
	linux := map[string]string{} // those of Linux, by architecture
	for _, platform := range platforms {
		system, arch, _ := strings.Cut(platform, "/")
		top, err := r.stage(system, arch, filepath.Join(work, system+"-"+arch))
		if err != nil {
			return err
		}
		archive, ext := pack.Tar, "tar.gz"
		if system == "windows" {
			archive, ext = pack.Zip, "zip"
		}
		if err := pack.Write(out, fmt.Sprintf("limpet_%s_%s_%s.%s", r.Version, system, arch, ext), func(w io.Writer) error {
			return archive(w, top, r.Time)
		}); err != nil {
			return err
		}
		if system == "linux" {
			staged, linux[arch] = top, top
			if err := r.deb(out, top, arch); err != nil {
				return err
			}
		}
	}
	if err := pack.Write(out, fmt.Sprintf("limpet_%s_image.tar", r.Version), r.image(linux).Write); err != nil {
		return err
	}
	if err := pack.Clients(r.Release, out, work); err != nil {
		return err
	}
	if err := r.chart(out, staged); err != nil {
		return err
	}
	return checksums(out)
}

// checksums writes SHA256SUMS, as sha256sum does.
func checksums(dir string) error {
	files, err := os.ReadDir(dir) // sorted
	if err != nil {
		return err
	}
	return pack.Write(dir, "SHA256SUMS", func(w io.Writer) error {
		for _, f := range files {
			text, err := os.ReadFile(filepath.Join(dir, f.Name()))
			if err != nil {
				return err
			}
			if _, err := fmt.Fprintf(w, "%x  %s\n", sha256.Sum256(text), f.Name()); err != nil {
				return err
			}
		}
		return nil
	})
}
