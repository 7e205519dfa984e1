package build

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// A cluster may have machines of several platforms. Their executables are one build if they have the same hash of their sources.

// sourcePackage is what go list prints about a package's sources.
type sourcePackage struct {
	ImportPath, Dir string
	Module          *sourceModule // nil in the standard library

	GoFiles, CgoFiles, CFiles, HFiles, SFiles, EmbedFiles, IgnoredGoFiles, IgnoredOtherFiles []string
}

type sourceModule struct {
	Path, Version string // a directory has no version
	Replace       *sourceModule
}

// hashCode returns a hash of the game's code and its dependencies. It depends neither on the target nor on the game's directory.
func (g *game) hashCode(ctx context.Context) ([]byte, error) {
	const fields = "ImportPath,Dir,Module,GoFiles,CgoFiles,CFiles,HFiles,SFiles,EmbedFiles,IgnoredGoFiles,IgnoredOtherFiles"
	out, err := g.tool.run(ctx, target("linux/amd64"), "list", g.tool.mod, "-e", "-deps", "-json="+fields, g.ImportPath, limpet+"/serve")
	if err != nil {
		return nil, err
	}
	sum := sha256.New()
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var p sourcePackage
		if err := d.Decode(&p); err != nil {
			return nil, err
		}
		text, err := p.describe()
		if err != nil {
			return nil, err
		}
		sum.Write(text)
	}
	return sum.Sum(nil), nil
}

// describe returns the version of a package's module or, if it has none, the hashes of the package's files for all platforms.
func (p sourcePackage) describe() (text []byte, err error) {
	m := p.Module
	if m == nil {
		return nil, nil
	}
	if m.Replace != nil {
		m = m.Replace
	}
	if m.Version != "" {
		return fmt.Appendln(nil, p.ImportPath, m.Path, m.Version), nil
	}
	for _, name := range slices.Concat(p.GoFiles, p.CgoFiles, p.CFiles, p.HFiles, p.SFiles, p.EmbedFiles, p.IgnoredGoFiles, p.IgnoredOtherFiles) {
		content, err := os.ReadFile(filepath.Join(p.Dir, name))
		if err != nil {
			return nil, err
		}
		text = fmt.Appendf(text, "%s %s %x\n", p.ImportPath, name, sha256.Sum256(content))
	}
	return text, nil
}

// hashSources returns the hash of the game's code and of its page, which is given as its index and its packed files.
func (g *game) hashSources(index, packed []byte) string {
	sum := sha256.New()
	for _, part := range [][]byte{g.codeHash, index, packed} {
		sum.Write(part)
	}
	return hex.EncodeToString(sum.Sum(nil)[:8])
}
