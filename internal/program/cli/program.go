// Package cli implements the operators' commands, and the dispatch, help and shell completion of a program that offers
// them. Both limpet and the executables that limpet build writes are such programs, so the package needs no Go
// toolchain, bundler, template or sample game.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
)

// Program is a command-line program.
type Program struct {
	Name    string  // as users type it, such as "limpet" or "./mygame"
	About   string  // the first line of the help
	Version string  // what the version command prints
	Groups  []Group // all commands but completion, version and help; one hides later ones with its name

	Daily   []string // the commands with which the help begins, and which it omits from their groups
	Command string   // what runs the program in advice, if that takes more than Name, such as "sudo mygame"

	// Local finds the cluster that runs on this machine with the data directory given by --data, which may be empty.
	// It returns the zero Local if there is none, and an error if the user must act, for example to get access.
	Local func(data string) (Local, error)

	// Rollout deploys to the game that is set up on this machine, and reports whether it is. It is nil unless the program is a game.
	Rollout func(context.Context, RolloutOrder, Streams) (installed bool, err error)
}

// Local tells commands how to reach a cluster on this machine without flags.
type Local struct {
	Ops       []string    // URLs of operations listeners
	TokenFile string      // their tokens, as for --ops-token-file; never sent to any other address
	Gateways  []string    // WebSocket URLs
	Store     string      // directory of the embedded store; may be set while the cluster is stopped
	Dir       datadir.Dir // the data directory, if there is one
}

// Group is a section of the overview that help prints.
type Group struct {
	Title    string
	Commands []Command
}

// Command is a row of the command table, from which dispatch, help, suggestions and completion are all derived.
type Command struct {
	Name, About string

	// Run returns the exit status. If it is nil, the program's main function handles the command: see
	// [Program.Handles].
	Run RunFunc

	// Raw turns off the escaping of control characters, for commands that draw on the terminal or pass it to other
	// programs. They do their own escaping.
	Raw bool

	Operand string              // Files or Dirs, if the first operand is a path
	Flags   []flags.Description // flags to complete besides those that Run describes
}

// RunFunc runs a command with the arguments after its name, and returns the exit status.
type RunFunc func(ctx context.Context, args []string, s Streams) int

// Streams are a command's input and output.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer

	program *Program // set by Program.Run
}

// HasFlags reports whether the command parses flags, and so supports --help.
func (c Command) HasFlags() bool { return c.Name != "version" && c.Name != "help" }

func (p *Program) groups() (all []Group) {
	seen := map[string]bool{}
	for _, g := range p.Groups {
		g.Commands = slices.DeleteFunc(slices.Clone(g.Commands), func(c Command) bool { return seen[c.Name] })
		for _, c := range g.Commands {
			seen[c.Name] = true
		}
		all = append(all, g)
	}
	return append(all, Group{"Other", []Command{
		{Name: "completion", About: "print a shell completion script", Run: runCompletion},
		{Name: "version", About: "print the version", Run: p.runVersion},
		{Name: "help", About: "show the help for a command", Run: p.runHelp},
	}})
}

// Commands returns all commands, in the order of the help.
func (p *Program) Commands() (all []Command) {
	for _, g := range p.groups() {
		all = append(all, g.Commands...)
	}
	return all
}

func (p *Program) find(name string) (Command, bool) {
	for _, c := range p.Commands() {
		if c.Name == name {
			return c, true
		}
	}
	return Command{}, false
}

// Handles reports whether args start with a command that has a Run function. A program with a main function of its
// own leaves all other command lines to it.
func (p *Program) Handles(args []string) bool {
	if len(args) == 0 {
		return false
	}
	c, _ := p.find(args[0])
	return c.Run != nil || args[0] == completeCommand
}

// Run runs a command line, without the program's name, and returns the exit status.
func (p *Program) Run(ctx context.Context, args []string, s Streams) int {
	s.program = p
	if len(args) == 0 {
		p.printOverview(s.Err)
		return flags.ExitUsage
	}
	name := args[0]
	switch name {
	case "-h", "-help", "--help":
		name = "help"
	case "-version", "--version":
		name = "version"
	case completeCommand:
		p.complete(ctx, args[1:]).print(s.Out)
		return 0
	}
	c, ok := p.find(name)
	if !ok {
		fmt.Fprintf(s.Err, "%s: %s (see %s help)\n", p.Name, p.unknownCommand(name), p.Name)
		return flags.ExitUsage
	}
	if !c.Raw {
		s.Err = adviser{s.Err, s.program}
		s = s.escaped()
	}
	return c.run(ctx, args[1:], s)
}

// run runs the command. One without a Run function runs in another process of this program.
func (c Command) run(ctx context.Context, args []string, s Streams) int {
	if c.Run != nil {
		return c.Run(ctx, args, s)
	}
	self, err := os.Executable()
	if err != nil {
		return s.Status(c.Name, err)
	}
	cmd := exec.CommandContext(ctx, self, append([]string{c.Name}, args...)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = s.In, s.Out, s.Err
	err = cmd.Run()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		return exit.ExitCode()
	}
	return s.Status(c.Name, err)
}

func (p *Program) runVersion(_ context.Context, _ []string, s Streams) int {
	fmt.Fprintln(s.Out, p.Version)
	return 0
}

// local returns the cluster on this machine, if there is one.
func (p *Program) local(data string) (Local, error) {
	if p == nil || p.Local == nil {
		return Local{}, nil
	}
	return p.Local(data)
}
