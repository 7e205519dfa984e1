package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/node/flags"
)

// runHelp prints the overview, or the help of a command or subcommand. An unknown topic is reported on standard error,
// but the exit status is always 0.
func (p *Program) runHelp(ctx context.Context, args []string, s Streams) int {
	if len(args) == 0 || strings.HasPrefix(args[0], "-") {
		p.printOverview(s.Out)
		return 0
	}
	c, ok := p.find(args[0])
	if !ok {
		p.printOverview(s.Out)
		fmt.Fprintf(s.Err, "%s help: %s\n", p.Name, p.unknownCommand(args[0]))
		return 0
	}
	if !c.HasFlags() {
		usage := c.Name
		if c.Name == "help" {
			usage += " [COMMAND [SUBCOMMAND]]"
		}
		fmt.Fprintf(s.Out, "%s %s: %s\n\nUsage: %s %s\n", p.Name, c.Name, c.About, p.Name, usage)
		return 0
	}
	subs := subcommandsOf[c.Name]
	if len(args) < 2 || len(subs) == 0 || strings.HasPrefix(args[1], "-") {
		return c.run(ctx, []string{"--help"}, s)
	}
	if err := subs.check(args[1]); err != nil {
		defer fmt.Fprintf(s.Err, "%s help %s: %v\n", p.Name, c.Name, err) // last, where it is seen
	}
	return c.run(ctx, []string{args[1], "--help"}, s)
}

func (p *Program) printOverview(w io.Writer) {
	fmt.Fprintf(w, "%s\n\nUsage: %s COMMAND [flags]\n", p.About, p.Name)
	groups, daily := p.groups(), Group{Title: "Everyday commands"}
	for _, name := range p.Daily {
		if c, ok := p.find(name); ok {
			daily.Commands = append(daily.Commands, c)
		}
	}
	for i := range groups {
		groups[i].Commands = slices.DeleteFunc(groups[i].Commands, func(c Command) bool { return slices.Contains(p.Daily, c.Name) })
	}
	for _, g := range slices.Insert(groups, 0, daily) {
		if len(g.Commands) == 0 {
			continue
		}
		fmt.Fprintf(w, "\n%s:\n", g.Title)
		for _, c := range g.Commands {
			fmt.Fprintf(w, "  %-12s %s\n", c.Name, c.About)
		}
	}
	fmt.Fprintf(w, "\nRun %s help COMMAND for a command's description and flags.\n", p.Name)
}

// synonyms map words that people try, from other tools or from the manual, to the commands to suggest.
var synonyms = map[string]string{
	"init": "new", "create": "new", "status": "ps", "health": "ps", "logs": "history", "events": "history",
	"broadcast": "notice", "migrate": "move", "archive": "set-aside", "unarchive": "put-back",
	"upgrade": "rollout", "deploy": "rollout", "reload": "rollout", "rotate": "keys",
}

// unknownCommand returns the message for a word that is not a command, with a suggestion if there is a likely one.
func (p *Program) unknownCommand(word string) string {
	if strings.HasPrefix(word, "-") {
		return fmt.Sprintf("unknown command %q: flags go after the command", word)
	}
	if slices.Contains([]string{"restore", "copy-store", "repair-store"}, word) {
		return fmt.Sprintf("unknown command %q: use the command restore of the game's executable, which limpet build makes", word)
	}
	var names []string
	for _, c := range p.Commands() {
		names = append(names, c.Name)
	}
	meant := synonyms[word]
	if !slices.Contains(names, meant) {
		meant = flags.Suggest(word, names)
	}
	if meant != "" {
		return fmt.Sprintf("unknown command %q: %s", word, didYouMean(meant))
	}
	return fmt.Sprintf("unknown command %q", word)
}

func didYouMean(name string) string { return fmt.Sprintf("did you mean %q?", name) }
