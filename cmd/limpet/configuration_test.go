package main

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/program/cli"
)

var update = flag.Bool("update", false, "write the programs' help into docs/reference")

const (
	configurationDoc = "../../docs/reference/configuration.md"
	cliDoc           = "../../docs/reference/cli.md"
)

// endMarker ends a generated part of a page.
const endMarker = "<!-- end -->\n"

func helpOf(t *testing.T, name string) string {
	t.Helper()
	for _, c := range limpet().Commands() {
		if c.Name != name {
			continue
		}
		var out, errOut bytes.Buffer
		if status := c.Run(context.Background(), []string{"--help"}, cli.Streams{In: strings.NewReader(""), Out: &out, Err: &errOut}); status != 0 || errOut.Len() > 0 {
			t.Fatalf("%s --help: status %d, %s", name, status, &errOut)
		}
		return strings.NewReplacer("default "+flags.HostName()+",", "default this machine's,",
			"default "+daemon.GatewayName(flags.HostName())+",", "default this machine's with -gateway,").Replace(out.String())
	}
	t.Fatalf("no command %s", name)
	return ""
}

var (
	flagHelp = regexp.MustCompile(`(?m)^  (--?[a-z-]+).*\n(?:      .*\n)+`)
	defaults = regexp.MustCompile(`(?m)^      default (.*), variable (LIMPET_[A-Z_]+)\n`)
)

// flagsOf returns the help of each flag of a command, as the pages have it.
func flagsOf(t *testing.T, name string) (texts []string) {
	for _, m := range flagHelp.FindAllStringSubmatch(helpOf(t, name), -1) {
		texts = append(texts, withoutTheUsual(m[1], markList(m[0])))
	}
	return texts
}

// partition splits flags into those that are among others, with the same words, and the rest.
func partition(texts, others []string) (shared, rest []string) {
	for _, text := range texts {
		if slices.Contains(others, text) {
			shared = append(shared, text)
		} else {
			rest = append(rest, text)
		}
	}
	return shared, rest
}

var repeatable = regexp.MustCompile(`;\s+repeatable\s+or\s+comma-separated`)

// markList abbreviates the remark on a repeatable flag to ",..." after its value.
func markList(text string) string {
	if !repeatable.MatchString(text) {
		return text
	}
	return strings.Replace(repeatable.ReplaceAllString(text, ""), "\n", ",...\n", 1)
}

// withoutTheUsual leaves out a variable that is named like its flag, and a default of none or false.
func withoutTheUsual(flag, text string) string {
	return defaults.ReplaceAllStringFunc(text, func(line string) string {
		m := defaults.FindStringSubmatch(line)
		if m[2] != "LIMPET_"+strings.ToUpper(strings.ReplaceAll(strings.TrimLeft(flag, "-"), "-", "_")) {
			return line
		}
		if m[1] == "none" || m[1] == "false" {
			return ""
		}
		return "      default " + m[1] + "\n"
	})
}

// commandList returns the synopsis and the description of each command that configuration.md does not have.
func commandList(t *testing.T, admin []string) string {
	var page strings.Builder
	p := limpet()
	for _, g := range p.Groups {
		commands := slices.DeleteFunc(g.Commands, func(c cli.Command) bool { return c.Name == "gatewayd" || c.Name == "roomd" })
		if len(commands) > 0 {
			fmt.Fprintf(&page, "\n## %s\n", g.Title)
		}
		for _, c := range commands {
			about, _, _ := strings.Cut(helpOf(t, c.Name), "\n\nUsage: ")
			about = strings.Replace(about, "\n\n"+unanswered, "", 1)
			fmt.Fprintf(&page, "\n### limpet %s\n\n```text\n%s\n\n%s\n```\n", c.Name, synopsis(t, c.Name, admin), about)
		}
	}
	return page.String()
}

// unanswered is in the help of many commands. The page says it once.
const unanswered = "Exits with status 3 if some nodes do not respond."

var usageLine = regexp.MustCompile(`(?m)^Usage: (.*) \[flags\]$`)

// synopsis returns a command with its operands and flags.
func synopsis(t *testing.T, name string, admin []string) string {
	const width = 100
	line := usageLine.FindStringSubmatch(helpOf(t, name))[1]
	if len(line) > width { // the description lists the subcommands too
		line = "limpet " + name + " SUBCOMMAND"
	}
	all := flagsOf(t, name)
	if shared, rest := partition(all, admin); len(shared) == len(admin) {
		line, all = line+" [admin flags]", rest
	}
	var lines string
	for _, text := range all {
		head, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
		if len(line)+len(head) > width {
			lines, line = lines+line+"\n", "   "
		}
		line += " [" + head + "]"
	}
	return lines + line
}

func TestConfigurationDocIsWhatTheProgramsSay(t *testing.T) {
	admin := flagsOf(t, "bans") // it has no others
	common, gateway := partition(flagsOf(t, "gatewayd"), flagsOf(t, "roomd"))
	_, host := partition(flagsOf(t, "roomd"), common)
	block := func(texts []string) string { return "```\n" + strings.Join(texts, "\n") + "```\n" }
	for page, parts := range map[string]map[string]string{
		configurationDoc: {"nodes": block(common), "gatewayd": block(gateway), "roomd": block(host)},
		cliDoc:           {"admin": block(admin), "commands": commandList(t, admin)},
	} {
		raw, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		now := string(raw)
		for name, text := range parts {
			begin := "<!-- generated: " + name + " -->\n"
			before, rest, hasBegin := strings.Cut(now, begin)
			_, after, hasEnd := strings.Cut(rest, endMarker)
			if !hasBegin || !hasEnd {
				t.Fatalf("%s lacks the markers of %s", page, name)
			}
			now = before + begin + text + endMarker + after
		}
		if now == string(raw) {
			continue
		}
		if !*update {
			t.Errorf("%s is out of date: go test ./cmd/limpet -run Configuration -update", page)
		} else if err := os.WriteFile(page, []byte(now), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// TestAllVariablesAreKnown: a variable that some program reads is not taken for a misspelt one by another.
func TestAllVariablesAreKnown(t *testing.T) {
	const file = root + "/internal/node/flags/variables.txt"
	variable := regexp.MustCompile(`variable (LIMPET_[A-Z0-9_]+)\n`)
	var all []string
	for _, c := range limpet().Commands() {
		if !c.HasFlags() {
			continue
		}
		for _, m := range variable.FindAllStringSubmatch(helpOf(t, c.Name), -1) {
			all = append(all, m[1]+"\n")
		}
	}
	slices.Sort(all)
	want := strings.Join(slices.Compact(all), "")
	if *update {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("%s is out of date, %v: go test ./cmd/limpet -run Variables -update", file, err)
	}
}

// TestOperationsTableHasAllEndpoints compares the table with what is registered.
func TestOperationsTableHasAllEndpoints(t *testing.T) {
	raw, err := os.ReadFile(configurationDoc)
	if err != nil {
		t.Fatal(err)
	}
	pattern := regexp.MustCompile(`"((?:GET|POST) /v1/[a-z/-]+)"`)
	listed := regexp.MustCompile("`((?:GET|POST) /v1/[a-z/-]+)")
	has := map[string]bool{}
	for _, m := range listed.FindAllStringSubmatch(string(raw), -1) {
		has[m[1]] = true
	}
	found := 0
	for _, dir := range []string{"internal/ops/admin", "internal/node/daemon", "internal/node/opshttp", "internal/program/gatewayd", "rooms/host"} {
		files, err := filepath.Glob(filepath.Join(root, dir, "*.go"))
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			code, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range pattern.FindAllStringSubmatch(string(code), -1) {
				if found++; !has[m[1]] {
					t.Errorf("%s registers %s, which the table lacks", file, m[1])
				}
			}
		}
	}
	if found < 15 {
		t.Errorf("%d endpoints are registered", found)
	}
}
