package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/program/cli"
)

func TestHelpListsCommandsInGroups(t *testing.T) {
	_, out, _ := say("help")
	for _, g := range limpet().Groups {
		_, section, _ := strings.Cut(out, "\n"+g.Title+":")
		section, _, _ = strings.Cut(section, "\n\n")
		for _, c := range g.Commands {
			row := "\n  " + c.Name + " "
			if n := strings.Count(out, row); n != 1 {
				t.Errorf("%s is listed %d times", c.Name, n)
			}
			if !strings.Contains(section, row) && !slices.Contains(limpet().Daily, c.Name) {
				t.Errorf("section %q does not list %s:%s", g.Title, c.Name, section)
			}
		}
	}
}

func TestHelpForEveryCommandAndSubcommand(t *testing.T) {
	otherSubcommand := regexp.MustCompile(`\| *[a-z]`) // arguments are in capitals
	var topics []string
	for _, c := range limpet().Commands() {
		topics = append(topics, c.Name)
		_, _, subs := completeLine(t, "help "+c.Name+" ")
		for _, sub := range subs {
			topics = append(topics, c.Name+" "+sub)
		}
	}
	for _, topic := range topics {
		words := strings.Fields(topic)
		status, out, errOut := say(append([]string{"help"}, words...)...)
		_, usage, _ := strings.Cut(out, "\nUsage: ")
		usage, _, _ = strings.Cut(usage, "\n")
		if status != 0 || errOut != "" || !strings.Contains(usage, topic) || len(words) > 1 && otherSubcommand.MatchString(usage) {
			t.Errorf("help %s: status %d, usage %q, stderr %q", topic, status, usage, errOut)
		}
		if (cli.Command{Name: words[0]}).HasFlags() {
			if _, want, _ := say(append(words, "--help")...); out != want {
				t.Errorf("help %s differs from --help:\n%s\n%s", topic, out, want)
			}
		}
	}
}

func TestHelpForAnUnknownTopicStillSucceeds(t *testing.T) {
	for _, tt := range []struct{ args, fallback, hint string }{
		{"help drian", "help", `did you mean "drain"?`},
		{"help certs srever", "help certs", `did you mean "server"?`},
	} {
		_, want, _ := say(strings.Fields(tt.fallback)...)
		if status, out, errOut := say(strings.Fields(tt.args)...); status != 0 || out != want || !strings.Contains(errOut, tt.hint) {
			t.Errorf("%s: status %d, stderr %q, stdout:\n%s", tt.args, status, errOut, out)
		}
	}
}

func TestTyposGetASuggestion(t *testing.T) {
	for args, want := range map[string]string{
		"drian host-1":         `unknown command "drian": did you mean "drain"?`,
		"migrate":              `did you mean "move"?`,
		"xyzzy":                `unknown command "xyzzy" (see`,
		"drain host-1 --wacth": "unknown flag --wacth: did you mean --watch?",
		"gatewayd -lisen :0":   "did you mean --listen?",
		"drain host-1 --xyzzy": "unknown flag --xyzzy (see",
		"certs nod a":          `unknown subcommand "nod": did you mean "node"?`,
		"maintenance offf":     `did you mean "off"?`,
		"completion tcsh":      `unknown subcommand "tcsh": want bash, zsh or fish`,
		"--json ps":            `unknown command "--json": flags go after the command`,
	} {
		status, out, errOut := say(strings.Fields(args)...)
		if status != flags.ExitUsage || out != "" || !strings.Contains(errOut, want) || strings.Count(errOut, "\n") != 1 {
			t.Errorf("%s: status %d, stdout %q, stderr %q; want one line with %q", args, status, out, errOut, want)
		}
	}
}
