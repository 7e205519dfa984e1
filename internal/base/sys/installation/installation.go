// Package installation knows how the game is installed, so that advice can name a command that works there.
//
// All texts in this module write commands as "limpet COMMAND". A server that runs a built game has no limpet.
// Texts are reworded where they leave for an operator.
package installation

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// Variable passes an Info, as JSON, from serve to its children.
const Variable = "LIMPET_INSTALLATION"

// Info describes an installation. It holds no secrets. The zero value stands for one that is operated with limpet.
type Info struct {
	Game      string `json:"game,omitempty"`
	Command   string `json:"command,omitempty"`    // what an operator types in place of limpet, such as "sudo mygame"
	Served    bool   `json:"served,omitempty"`     // serve runs the nodes
	TokenFile string `json:"token_file,omitempty"` // in which serve keeps the operators' tokens
}

var stamped Info

// Stamp records that this program is a built game. Call it before any goroutine starts.
func Stamp(game string) { stamped = Info{Game: game, Command: CommandFor(os.Args[0])} }

// Current returns the installation to which this process belongs.
func Current() Info {
	var inherited Info
	if json.Unmarshal([]byte(os.Getenv(Variable)), &inherited) != nil {
		return stamped // it has no supervisor
	}
	return inherited
}

// Env returns the environment entry that makes i the installation of a child.
func (i Info) Env() string {
	raw, _ := json.Marshal(i) // cannot fail
	return Variable + "=" + string(raw)
}

var shellWord = regexp.MustCompile(`^[\pL\pN_./:@+-]+$`)

// CommandFor returns the shortest word with which a shell runs the executable at path.
func CommandFor(path string) string {
	if found, err := exec.LookPath(filepath.Base(path)); err == nil && found == path {
		path = filepath.Base(path)
	}
	if shellWord.MatchString(filepath.ToSlash(path)) {
		return path
	}
	return "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
}

// quotedOrMention matches a string in double quotes, or else a word that ends in limpet, and a command.
var quotedOrMention = regexp.MustCompile(`"(?:[^"\\\n]|\\.)*"|([\w./-]*limpet) ([a-z][a-z-]*)`)

// Rewrite replaces each "limpet COMMAND" in text with the result of change.
// What stands in double quotes may be a player's text, and stays as it is.
func Rewrite(text string, change func(command string) string) string {
	if !strings.Contains(text, "limpet ") {
		return text
	}
	return quotedOrMention.ReplaceAllStringFunc(text, func(match string) string {
		parts := quotedOrMention.FindStringSubmatch(match)
		program, command := parts[1], parts[2]
		if program != "limpet" {
			return match
		}
		return change(command)
	})
}

// Reword returns advice with the commands of this installation.
func (i Info) Reword(advice string) string {
	if i.Command == "" {
		return advice
	}
	return Rewrite(advice, func(command string) string {
		switch command {
		case "new", "dev", "build", "vet", "types", "client", "load": // they run on the developer's machine
			return "limpet " + command
		}
		return i.Command + " " + command
	})
}
