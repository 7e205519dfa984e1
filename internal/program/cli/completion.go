package cli

import (
	"bytes"
	"context"
	"embed"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/node/flags"
)

// The scripts contain no commands or flags. On every Tab they run completeCommand, so completion always matches the
// installed program.
//
//go:embed completion
var completionScripts embed.FS

// completeCommand is the hidden command that the scripts call. Its arguments are the words after "limpet", up to and
// including the one at the cursor, which may be empty. See completion.print for its output. Users keep copies of the
// scripts, so neither may change.
const completeCommand = "__complete"

func runCompletion(_ context.Context, args []string, s Streams) int {
	f := newWithSubcommands("completion", "Prints a shell completion script. Load it from your shell's startup file:", 1, 1, args)
	if status, ok := s.Parse(f, args); !ok {
		return status
	}
	shell := f.Args()[0]
	if err := subcommandsOf["completion"].check(shell); err != nil {
		return f.Bad(err)
	}
	script, err := completionScripts.ReadFile("completion/limpet." + shell)
	if err == nil {
		_, err = io.WriteString(s.Out, registerAlso(string(script), filepath.Base(os.Args[0])))
	}
	return s.Status("completion", err)
}

// plainName matches program names that need no quoting in any shell.
var plainName = regexp.MustCompile(`^\w[\w.-]*$`)

// registerAlso returns a completion script that completes the program under the given name as well as under "limpet",
// for renamed binaries.
func registerAlso(script, name string) string {
	if name == "limpet" || !plainName.MatchString(name) {
		return script
	}
	return strings.NewReplacer(
		" _limpet limpet\n", " _limpet limpet "+name+"\n", // bash's complete and zsh's compdef
		"#compdef limpet\n", "#compdef limpet "+name+"\n",
		"complete -c limpet ", "complete -c limpet -c "+name+" ",
	).Replace(script)
}

// What a shell should complete.
const (
	completeWords = "words" // the candidates
	Files         = "files"
	Dirs          = "dirs"
)

// completion is the result of completing one word.
type completion struct {
	mode       string
	keep       string      // the start of the word that is not completed, such as "--dir="
	candidates [][2]string // value and description
}

// print writes the mode, the prefix to keep, and then each candidate with a tab before its description, one per line.
func (c completion) print(w io.Writer) {
	fmt.Fprintf(w, "%s\n%s\n", c.mode, c.keep)
	for _, candidate := range c.candidates {
		fmt.Fprintf(w, "%s\t%s\n", candidate[0], candidate[1])
	}
}

// offer adds a candidate if it starts with what has been typed.
func (c *completion) offer(typed, value, about string) {
	if strings.HasPrefix(value, typed) {
		about, _, _ = strings.Cut(about, "; ")
		c.candidates = append(c.candidates, [2]string{value, about})
	}
}

// complete completes the last of the words on a command line.
func (p *Program) complete(ctx context.Context, words []string) completion {
	result := completion{mode: completeWords}
	if len(words) == 0 {
		return result
	}
	before, typed := words[:len(words)-1], words[len(words)-1]
	help := len(before) > 0 && before[0] == "help"
	if help {
		before = before[1:]
	}
	if len(before) == 0 {
		for _, c := range p.Commands() {
			result.offer(typed, c.Name, c.About)
		}
		return result
	}
	c, ok := p.find(before[0])
	if !ok || !c.HasFlags() {
		return result
	}
	var known flagList
	if !help {
		known = p.flagsOf(ctx, c)
	}
	operands, pending, flagsEnded := known.scan(before[1:])
	switch name, value, hasValue := strings.Cut(typed, "="); {
	case pending != nil:
		return completeValue(pending, "", typed)
	case flagsEnded || !strings.HasPrefix(typed, "-"):
		if c.Name == "context" && !help && len(operands) == 1 && (operands[0] == "use" || operands[0] == "remove") {
			result.offerContexts(typed, operands[0] == "use")
		}
		if len(operands) > 0 {
			break
		}
		if c.Operand != "" && !help {
			result.mode = c.Operand
		}
		for _, sub := range subcommandsOf[c.Name] {
			result.offer(typed, sub.name, sub.about)
		}
	case hasValue:
		if d := known.find(name); d != nil {
			return completeValue(d, name+"=", value)
		}
	default:
		for _, d := range known {
			result.offer(typed, d.Flag, d.Help)
		}
	}
	return result
}

// completeValue completes the value of a flag.
func completeValue(d *flags.Description, keep, typed string) completion {
	result := completion{mode: completeWords, keep: keep}
	switch d.Kind {
	case "CONTEXT":
		result.offerContexts(typed, true)
	case "DIR":
		result.mode = Dirs
	case "FILE", "PACKAGE":
		result.mode = Files
	case "ALGORITHM:FILE":
		if algorithm, _, ok := strings.Cut(typed, ":"); ok {
			result.mode, result.keep = Files, keep+algorithm+":"
		}
	}
	for _, choice := range d.Choices {
		result.offer(typed, choice, "")
	}
	return result
}

type flagList []flags.Description

// flagsOf asks a command for its flags.
func (p *Program) flagsOf(ctx context.Context, c Command) (known flagList) {
	var out bytes.Buffer
	c.run(ctx, []string{"--" + flags.DescribeFlag}, Streams{strings.NewReader(""), &out, io.Discard, p})
	if json.Unmarshal(out.Bytes(), &known) != nil {
		return nil // completion has no way to report an error
	}
	known = append(known, c.Flags...)
	return append(known, flags.Description{Flag: "--help", Help: "show the help"})
}

// find returns the flag that a word names, with one dash or two, or nil.
func (l flagList) find(word string) *flags.Description {
	name := strings.TrimLeft(word, "-")
	if i := slices.IndexFunc(l, func(d flags.Description) bool { return strings.TrimLeft(d.Flag, "-") == name }); i >= 0 {
		return &l[i]
	}
	return nil
}

// scan reads a command's arguments as its parser would. It returns the operands, the flag whose value comes
// next, if any, and whether "--" has ended the flags.
func (l flagList) scan(args []string) (operands []string, pending *flags.Description, flagsEnded bool) {
	for _, arg := range args {
		switch {
		case pending != nil:
			pending = nil
		case flagsEnded || len(arg) < 2 || arg[0] != '-':
			operands = append(operands, arg)
		case arg == "--":
			flagsEnded = true
		default:
			if d := l.find(arg); d != nil && d.Kind != "" {
				pending = d
			}
		}
	}
	return operands, pending, flagsEnded
}
