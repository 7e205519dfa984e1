package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/node/flags"
)

// subcommand is a fixed word that a command takes as its first operand. It shares the command's flags.
type subcommand struct {
	name     string
	operands string // as shown in the usage line
	about    string
}

type subcommands []subcommand

// subcommandsOf holds the subcommands by command name.
var subcommandsOf = map[string]subcommands{
	"certs": {
		{"ca", "", "create ca.pem and ca-key.pem; keep the key offline"},
		{"node", "NAME", "create NAME.pem and NAME-key.pem for mTLS between nodes"},
		{"server", "NAME", "create NAME.pem and NAME-key.pem for a listener at --hosts"},
	},
	"context": {
		{"list", "", "list them (the default)"},
		{"add", "NAME", "save --ops, the token and the CA, replacing NAME"},
		{"use", "NAME", "make it current; local is this machine's cluster"},
		{"remove", "NAME", "delete it and its token"},
	},
	"data": {
		{"find", "KIND CONDITIONS", "list stored rooms, as in: find profile state.Name = Ann"},
		{"export", "KIND[/ROOM]", "print a room's state as JSON, or a kind as JSON lines"},
		{"set", "KIND/ROOM FIELD VALUE", "change one field, as in: set profile/ann Items.sword 1"},
		{"import", "FILE [KIND/ROOM]", "replace states with an edited export; - is standard input"},
		{"changes", "[ID|KIND/ROOM]", "list deploys and edits, or the rooms that one has touched"},
		{"restore", "KIND[/ROOM]", "restore rooms or one --field, --from a time or --before a change"},
		{"undo", "ID|KIND[/ROOM]", "take back a set, import, restore or close, or the last one"},
		{"export-user", "USER", "print all data of a user as JSON"},
		{"delete-user", "USER", "delete a user permanently, and list what mentions the user"},
		{"mentions", "USER", "list the stored rooms that mention a user"},
	},
	"maintenance": {
		{"on", "", "start maintenance"},
		{"off", "", "end maintenance"},
	},
	"completion": {
		{"bash", "", "in ~/.bashrc: eval \"$(limpet completion bash)\""},
		{"zsh", "", "in ~/.zshrc, after compinit: source <(limpet completion zsh)"},
		{"fish", "", "in ~/.config/fish/config.fish: limpet completion fish | source"},
	},
}

func (c subcommand) usage() string { return strings.TrimSpace(c.name + " " + c.operands) }

func (s subcommands) names() (names []string) {
	for _, c := range s {
		names = append(names, c.name)
	}
	return names
}

// check returns an error, with a suggestion if there is a likely one, unless word is one of the subcommands.
func (s subcommands) check(word string) error {
	names := s.names()
	if slices.Contains(names, word) {
		return nil
	}
	if meant := flags.Suggest(word, names); meant != "" {
		return fmt.Errorf("unknown subcommand %q: %s", word, didYouMean(meant))
	}
	last := len(names) - 1
	return fmt.Errorf("unknown subcommand %q: want %s or %s", word, strings.Join(names[:last], ", "), names[last])
}

// newWithSubcommands returns the flag set of a command that takes between least and most operands, of which the first
// is a subcommand. Its help lists all subcommands, or only the one that args start with.
func newWithSubcommands(name, about string, least, most int, args []string) *flags.Set {
	subs := subcommandsOf[name]
	if i := slices.IndexFunc(subs, func(c subcommand) bool { return len(args) > 0 && c.name == args[0] }); i >= 0 {
		subs, least = subs[i:i+1], 1
	}
	width := 0
	var usages []string
	for _, c := range subs {
		usages, width = append(usages, c.usage()), max(width, len(c.usage()))
	}
	about += "\n"
	for _, c := range subs {
		about += fmt.Sprintf("\n  %-*s  %s", width, c.usage(), c.about)
	}
	usage := strings.Join(usages, " | ")
	if least == 0 {
		usage = "[" + usage + "]"
	}
	f := flags.New("limpet "+name, about)
	f.Operands(usage, least, most)
	return f
}
