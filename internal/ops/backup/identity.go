package backup

import (
	"crypto/rand"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/supervisor"
)

// A server's identity is the file [datadir.ServerID], which all of its backups have. The first line is random. The others
// are those of the servers from which it was restored or copied.

// maxAncestors limits those other lines.
const maxAncestors = 31

// RenewIdentity makes the server in a directory a new one, and a descendant of what it was.
func RenewIdentity(dir datadir.Dir) error {
	ancestors := wordsIn(dir.Path(datadir.ServerID))
	lines := append([]string{rand.Text()}, ancestors[:min(len(ancestors), maxAncestors)]...)
	return supervisor.WriteFile(dir.Path(datadir.ServerID), []byte(strings.Join(lines, "\n")+"\n"))
}

// Related reports whether two directories are of one server, or of servers with a common ancestor. For backups of releases
// before 0.12.0, which have no identity, the cluster secret tells.
func Related(a, b datadir.Dir) bool {
	return slices.ContainsFunc([]string{datadir.ServerID, datadir.ClusterKey}, func(name string) bool {
		others := wordsIn(b.Path(name))
		return slices.ContainsFunc(wordsIn(a.Path(name)), func(word string) bool { return slices.Contains(others, word) })
	})
}

// randomWord matches an ID or a secret, but not the words of a comment.
var randomWord = regexp.MustCompile(`[\w+/]{26,}`)

func wordsIn(file string) []string {
	text, _ := os.ReadFile(file) // without it, the server is a stranger to all
	return randomWord.FindAllString(string(text), -1)
}
