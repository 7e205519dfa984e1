package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/limpet-games/limpet/internal/base/sys/installation"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/admin"
)

// Help, errors and the advice that nodes send all write commands as "limpet COMMAND". A server that runs a built game
// has no limpet, so advice is reworded where it is printed: on standard error, by reword, or through Streams.Advice.
// Standard output has data, and is never filtered.

// reword makes advice name what runs this program.
func (p *Program) reword(text string) string {
	if p == nil {
		return text
	}
	return p.rewordAs(cmp.Or(p.Command, p.Name), text)
}

// rename is like reword for help and headings, for which the program's name is enough.
func (p *Program) rename(text string) string {
	if p == nil {
		return text
	}
	parts := strings.Split(text, `"`) // they quote no players, so quotes protect nothing
	for i, part := range parts {
		parts[i] = p.rewordAs(p.Name, part)
	}
	return strings.Join(parts, `"`)
}

// rewordAs replaces limpet wherever text mentions a command that the program has. In a built game, serve takes the
// place of dev.
func (p *Program) rewordAs(program, text string) string {
	if _, canRestore := p.find("restore"); !canRestore { // only a built game can
		text = installation.Rewrite(text, func(command string) string {
			if command == "restore" {
				return "./mygame restore"
			}
			return "limpet " + command
		})
	}
	if p.Name == "limpet" {
		return text
	}
	return installation.Rewrite(text, func(command string) string {
		if command == "serve" || command == "dev" { // usually the name of the running server, which takes no sudo
			return p.Name + " serve"
		}
		if _, ok := p.find(command); ok {
			return program + " " + command
		}
		return "limpet " + command
	})
}

// adviser is a writer that rewords advice. A write must not end within a line's command or quotation.
type adviser struct {
	w       io.Writer
	program *Program
}

func (a adviser) Write(b []byte) (int, error) {
	if _, err := io.WriteString(a.w, a.program.reword(string(b))); err != nil {
		return 0, err
	}
	return len(b), nil
}

// Advice returns standard output for a report in Limpet's own words, which may recommend commands.
func (s Streams) Advice() io.Writer { return adviser{s.Out, s.program} }

// Parse is f.Parse with the command's streams, and with messages that name the program that runs.
func (s Streams) Parse(f *flags.Set, args []string) (status int, ok bool) {
	f.Out, f.Err = s.Out, s.Err
	f.Reword(s.program.rename)
	return f.Parse(args)
}

// Status prints a command's error, if any, and returns its exit status.
func (s Streams) Status(command string, err error) int {
	if err == nil {
		return 0
	}
	if errors.Is(err, admin.ErrNoNodes) {
		err = errors.New("no limpet dev is running with that data directory, or it is still starting")
	}
	fmt.Fprintln(s.Err, s.program.rename("limpet "+command+":"), s.program.reword(err.Error()))
	return 1
}
