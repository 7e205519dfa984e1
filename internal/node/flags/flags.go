package flags

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/limpet-games/limpet/internal/base/sys/version"
)

// ExitUsage is the exit status for an invalid flag or environment variable.
const ExitUsage = 2

// Set holds a program's settings. Each comes from its flag, else from its environment variable (LIMPET_OPS_TOKEN_FILE
// for --ops-token-file), else from its default. Surrounding white space is trimmed, and an empty variable counts as
// unset. A Set is not safe for concurrent use.
type Set struct {
	Out, Err io.Writer           // destinations of help and errors
	Env      func(string) string // reads a variable; defaults to os.Getenv
	Logs     bool                // the program reports misspelled variables with LogStrays, so Parse does not

	program, about string
	version        bool // --version was given
	describes      bool // DescribeFlag was given
	set            *flag.FlagSet
	order          []*setting
	usual          []string // see Usual
	usage          string   // the operands as shown in the help; "" if there are none
	least, most    int      // number of operands
	operands       []string
	strays         bool // misspelled variables have been reported
}

type setting struct {
	name, help, kind string
	choices          []string
	from             string // "flag", "environment" or "default"; filled by Parse
}

// New returns an empty Set for a program. about is the description at the top of the help.
func New(program, about string) *Set {
	f := &Set{
		Out: os.Stdout, Err: os.Stderr, Env: os.Getenv,
		program: program, about: about,
		set: flag.NewFlagSet(program, flag.ContinueOnError),
	}
	f.set.SetOutput(io.Discard)
	f.set.Usage = func() {}
	f.set.BoolVar(&f.version, "version", false, "")
	f.set.BoolVar(&f.describes, DescribeFlag, false, "")
	return f
}

// Operands allows between least and most positional arguments, anywhere among the flags. usage names them in the help.
// Every argument after "--" is an operand.
func (f *Set) Operands(usage string, least, most int) {
	f.usage, f.least, f.most = usage, least, most
}

// Reword passes the program's name and description, and the help of every setting added so far, through change.
func (f *Set) Reword(change func(string) string) {
	f.program, f.about = change(f.program), change(f.about)
	for _, s := range f.order {
		s.help = change(s.help)
	}
}

// Usual makes the help begin with the settings of these names, for a program that has many.
func (f *Set) Usual(names ...string) { f.usual = names }

// Args returns the operands.
func (f *Set) Args() []string { return f.operands }

// value adapts a parse function to flag.Value.
type value struct {
	text string
	bool bool
	set  func(string) error
	keep func(string) bool // reports whether surrounding white space belongs to a value; nil means never
}

func (v *value) String() string   { return v.text }
func (v *value) IsBoolFlag() bool { return v.bool }

func (v *value) Set(s string) error {
	if t := Trim(s); t != s && (v.keep == nil || !v.keep(s)) {
		s = t
	}
	v.text = s
	return v.set(s)
}

// Trim removes what editors and Kubernetes Secrets add around a value: white space, line endings and a byte-order mark.
func Trim(s string) string {
	return strings.TrimFunc(s, func(r rune) bool { return unicode.IsSpace(r) || r == '\ufeff' })
}

// exists reports whether there is a file at the path.
func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func (f *Set) add(name, kind, def, help string, isBool bool, set func(string) error) *value {
	f.order = append(f.order, &setting{name: name, help: help, kind: kind})
	v := &value{text: def, bool: isBool, set: set}
	if kind == "DIR" || kind == "FILE" {
		v.keep = exists // a directory with such a name may have data
	}
	f.set.Var(v, name, help)
	return v
}

// String adds a string setting. Its value must pass every check.
func (f *Set) String(p *string, name, def, kind, help string, checks ...func(string) error) {
	*p = def
	f.add(name, kind, def, help, false, func(s string) error {
		for _, check := range checks {
			if err := check(s); err != nil {
				return err
			}
		}
		*p = s
		return nil
	})
}

// Verbatim adds a setting whose value is passed to set as given, including surrounding white space. def is only shown
// in the help.
func (f *Set) Verbatim(name, def, kind, help string, set func(string) error) {
	f.add(name, kind, def, help, false, set).keep = func(string) bool { return true }
}

// ListHelp ends the help of a list.
const ListHelp = "; repeatable or comma-separated"

// List adds a setting that can be repeated, or hold values separated by commas or line breaks. Flags replace the
// variable's values.
func (f *Set) List(p *[]string, name, kind, help string, checks ...func(string) error) {
	var have []string
	var v *value
	v = f.add(name, kind, "", help+ListHelp, false, func(s string) error {
		for part := range strings.FieldsFuncSeq(s, func(r rune) bool { return r == ',' || r == '\n' || r == '\r' }) {
			part = Trim(part)
			if part == "" {
				continue
			}
			for _, check := range checks {
				if err := check(part); err != nil {
					return err
				}
			}
			have = append(have, part)
		}
		*p, v.text = have, strings.Join(have, ",")
		return nil
	})
}

// Int adds an integer setting with the inclusive range low to top.
func (f *Set) Int(p *int, name string, def, low, top int, help string) {
	*p = def
	f.add(name, "N", strconv.Itoa(def), help, false, func(s string) error {
		n, err := strconv.Atoi(s)
		if err != nil || n < low || n > top {
			return fmt.Errorf("%q: want an integer from %d to %d", s, low, top)
		}
		*p = n
		return nil
	})
}

// Bool adds a boolean setting that defaults to false.
func (f *Set) Bool(p *bool, name, help string) {
	f.add(name, "", "", help, true, func(s string) error {
		on, err := strconv.ParseBool(s)
		if err != nil {
			return fmt.Errorf("%q: want true or false", s)
		}
		*p = on
		return nil
	})
}

// EnvName returns the environment variable of a flag.
func EnvName(flag string) string {
	return "LIMPET_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// Parse reads the arguments and the environment. If ok is false, it has printed the help, the version or an error, and
// the caller should exit with status.
func (f *Set) Parse(args []string) (status int, ok bool) {
	if !f.Logs {
		f.printStrays()
	}
	err := f.parse(args)
	if errors.Is(err, flag.ErrHelp) {
		f.Help(f.Out)
		return 0, false
	}
	if err == nil && f.describes {
		return f.describe(), false
	}
	if err == nil && f.version {
		fmt.Fprintln(f.Out, version.About())
		return 0, false
	}
	if err == nil {
		err = f.count()
	}
	if err == nil {
		err = f.readEnv()
	}
	if err != nil {
		return f.Bad(f.rewordError(err)), false
	}
	return 0, true
}

// ParseArgs is Parse for an embedded daemon: it ignores the environment, and returns errors instead of printing them.
func (f *Set) ParseArgs(args []string) error {
	if err := f.parse(args); err != nil {
		return f.rewordError(err)
	}
	return f.count()
}

// parse sets the flags and collects the operands. It loops because package flag stops at each operand.
func (f *Set) parse(args []string) error {
	for {
		if err := f.set.Parse(args); err != nil {
			return err
		}
		rest := f.set.Args()
		if len(rest) == 0 {
			return nil
		}
		if read := len(args) - len(rest); read > 0 && args[read-1] == "--" {
			f.operands = append(f.operands, rest...)
			return nil
		}
		f.operands, args = append(f.operands, rest[0]), rest[1:]
	}
}

// count checks the number of operands.
func (f *Set) count() error {
	switch n := len(f.operands); {
	case n > f.most:
		return fmt.Errorf("unexpected argument %q", f.operands[f.most])
	case n < f.least:
		return fmt.Errorf("want %s", f.usage)
	}
	return nil
}

// readEnv fills in from the environment the settings that no flag has set.
func (f *Set) readEnv() error {
	given := map[string]bool{}
	f.set.Visit(func(fl *flag.Flag) { given[fl.Name] = true })
	for _, s := range f.order {
		switch v := f.Env(EnvName(s.name)); {
		case given[s.name]:
			s.from = "flag"
		case Trim(v) == "":
			s.from = "default"
		default:
			s.from = "environment"
			if err := f.set.Set(s.name, v); err != nil {
				return fmt.Errorf("%s: %w", EnvName(s.name), err)
			}
		}
	}
	return nil
}

// IsSet reports whether a flag or its variable was given.
func (f *Set) IsSet(name string) (set bool) {
	f.set.Visit(func(fl *flag.Flag) { set = set || fl.Name == name })
	return set
}

// dashed prefixes a flag name with one or two dashes. A colon and more text may follow the name.
func dashed(name string) string {
	if word, _, _ := strings.Cut(name, ":"); len(word) == 1 {
		return "-" + name
	}
	return "--" + name
}

// rewordError rewrites an error of package flag to spell flags as the help does.
func (f *Set) rewordError(err error) error {
	text := err.Error()
	if name, ok := strings.CutPrefix(text, "flag provided but not defined: -"); ok {
		name = strings.TrimPrefix(name, "-")
		if strings.IndexAny(name, "0123456789") == 0 {
			return fmt.Errorf("-%s looks like a flag: put -- before a negative number, and all flags before that", name)
		}
		return fmt.Errorf("unknown flag --%s%s", name, f.flagHint(name))
	}
	if name, ok := strings.CutPrefix(text, "flag needs an argument: -"); ok {
		return fmt.Errorf("%s needs a value", dashed(strings.TrimPrefix(name, "-")))
	}
	// invalid value "x" for flag -port: reason; a bool's form differs a little
	for _, start := range []string{"invalid value ", "invalid boolean value "} {
		rest, ok := strings.CutPrefix(text, start)
		if !ok {
			continue
		}
		if quoted, err := strconv.QuotedPrefix(rest); err == nil {
			rest = strings.TrimPrefix(rest[len(quoted):], " for ")
			return errors.New(dashed(strings.TrimPrefix(strings.TrimPrefix(rest, "flag "), "-")))
		}
	}
	return err
}

// Bad prints an invalid setting's error on one line, and returns ExitUsage. It first reports misspelled variables,
// which may be the cause.
func (f *Set) Bad(err error) int {
	f.printStrays()
	line := strings.Join(strings.Fields(err.Error()), " ")
	fmt.Fprintf(f.Err, "%s: %s (see %s --help)\n", f.program, line, f.program)
	return ExitUsage
}

func (f *Set) printStrays() {
	if f.strays {
		return
	}
	f.strays = true
	for _, v := range StrayVariables(os.Environ()) {
		if v.Nearest != "" {
			fmt.Fprintf(f.Err, "%s: unknown environment variable %q: did you mean %s?\n", f.program, v.Name, v.Nearest)
		}
	}
}

// Help writes the usage, and every setting with its default and its environment variable.
func (f *Set) Help(w io.Writer) {
	usage := f.program
	if f.usage != "" {
		usage += " " + f.usage
	}
	for about := range strings.SplitSeq(f.about, "\n\n") {
		if !strings.HasPrefix(about, " ") { // indented paragraphs are preformatted
			about = strings.Join(Wrap(about, helpWidth+6), "\n")
		}
		fmt.Fprintf(w, "%s\n\n", about)
	}
	fmt.Fprintf(w, "Usage: %s [flags]\n", usage)
	if len(f.order) == 0 {
		return
	}
	fmt.Fprintf(w, "\nFlags override environment variables, which override defaults.\n")
	var usual, others []*setting
	for _, s := range f.order {
		if slices.Contains(f.usual, s.name) {
			usual = append(usual, s)
		} else {
			others = append(others, s)
		}
	}
	if len(usual) > 0 {
		fmt.Fprintf(w, "\nThe usual flags:\n")
		f.printSettings(w, usual)
		fmt.Fprintf(w, "\nOther flags:\n")
	}
	f.printSettings(w, others)
}

func (f *Set) printSettings(w io.Writer, settings []*setting) {
	for _, s := range settings {
		head := dashed(s.name)
		if s.kind != "" {
			head += " " + s.kind
		}
		def := "none"
		if d := f.set.Lookup(s.name).DefValue; d != "" {
			def = d
		} else if s.kind == "" {
			def = "false"
		}
		fmt.Fprintf(w, "\n  %s\n", head)
		for _, line := range Wrap(s.help, helpWidth) {
			fmt.Fprintf(w, "      %s\n", line)
		}
		fmt.Fprintf(w, "      default %s, variable %s\n", def, EnvName(s.name))
	}
}

const helpWidth = 72

// Wrap breaks text at spaces into lines of at most width bytes. A longer word gets its own line.
func Wrap(text string, width int) []string {
	var lines []string
	line := ""
	for word := range strings.FieldsSeq(text) {
		if line != "" && len(line)+1+len(word) > width {
			lines, line = append(lines, line), ""
		}
		if line != "" {
			line += " "
		}
		line += word
	}
	return append(lines, line)
}

// Environment returns the explicitly given settings as NAME=VALUE pairs, for a child process of the same program.
func (f *Set) Environment() (env []string) {
	for _, s := range f.order {
		if s.from == "flag" || s.from == "environment" {
			env = append(env, EnvName(s.name)+"="+f.set.Lookup(s.name).Value.String())
		}
	}
	return env
}

// Others returns args without the flags of this set and their values.
func (f *Set) Others(args []string) (others []string) {
	for i := 0; i < len(args); i++ {
		name, _, hasValue := strings.Cut(strings.TrimLeft(args[i], "-"), "=")
		known := slices.IndexFunc(f.order, func(s *setting) bool { return s.name == name })
		switch {
		case known < 0 || !strings.HasPrefix(args[i], "-"):
			others = append(others, args[i])
		case !hasValue && f.order[known].kind != "":
			i++
		}
	}
	return others
}

// Given returns the explicitly given settings by name, for the log. URLs are masked with [MaskURL].
func (f *Set) Given() map[string]string {
	given := map[string]string{}
	for _, s := range f.order {
		if s.from == "flag" || s.from == "environment" {
			given[s.name] = f.set.Lookup(s.name).Value.String()
			if s.kind == "URL" {
				given[s.name] = MaskURL(given[s.name])
			}
			if strings.Contains(given[s.name], "AGE-SECRET-KEY-") { // --backup-key takes a key in place of its file
				given[s.name] = hidden
			}
		}
	}
	return given
}
