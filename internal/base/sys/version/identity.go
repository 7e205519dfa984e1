package version

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

// Identity tells builds apart, even if they share a name, as those with a tag such as "latest" do.
type Identity struct {
	Name       string // as [Build] returns it
	Executable string // as [Executable] returns it
}

// Identify returns the identity of an executable for this platform, given what [Program] returns in it.
func Identify(file, program string) Identity { return Identity{gossiped(program), executableIn(file)} }

// ID returns eight hex digits by which an operator names the build.
func (id Identity) ID() string {
	sum := sha256.Sum256([]byte(id.Name + "\x00" + id.Executable))
	return hex.EncodeToString(sum[:4])
}

// SameSources reports whether two identities are of one build, which may have been compiled for two platforms.
func (id Identity) SameSources(other Identity) bool {
	platform, hash, _ := strings.Cut(id.Executable, ".")
	otherPlatform, otherHash, _ := strings.Cut(other.Executable, ".")
	rebuilt := platform == otherPlatform && hash != otherHash
	return id.Name == other.Name && !rebuilt
}
