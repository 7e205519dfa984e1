//go:build linux

package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"os/exec"
	"slices"
	"strings"
)

// flags is the command line of one benchmark.
type flags struct {
	*flag.FlagSet
	args       []string
	positional bool           // arguments may follow the flags
	checks     []func() error // run in order after parsing
}

// intVar defines an integer flag with a minimum.
func (f *flags) intVar(p *int, name string, value, least int, usage string) {
	f.rangeVar(p, name, value, least, math.MaxInt32, usage)
}

// rangeVar defines an integer flag with a minimum and a maximum.
func (f *flags) rangeVar(p *int, name string, value, least, most int, usage string) {
	f.IntVar(p, name, value, usage)
	f.require(name, fmt.Sprint("at least ", least), func() bool { return *p >= least })
	f.require(name, fmt.Sprint("at most ", most), func() bool { return *p <= most })
}

// choiceVar defines a flag with a fixed set of values.
func (f *flags) choiceVar(p *string, name, value, usage string, choices ...string) {
	want := strings.Join(choices, " or ")
	f.StringVar(p, name, value, usage+": "+want)
	f.require(name, want, func() bool { return slices.Contains(choices, *p) })
}

// only defines -only, which selects some of the names. The returned function lists the selection.
func (f *flags) only(what string, names []string) func() []string {
	text := f.String("only", strings.Join(names, ","), "comma-separated "+what+" to run")
	selected := func() []string { return strings.Split(*text, ",") }
	f.require("only", "some of "+*text, func() bool {
		return !slices.ContainsFunc(selected(), func(name string) bool { return !slices.Contains(names, name) })
	})
	return selected
}

// storeVar defines -store.
func (f *flags) storeVar(p *string) {
	value := "redis"
	if _, err := exec.LookPath("redis-server"); err != nil {
		value = "sqlite"
	}
	f.choiceVar(p, "store", value, "checkpoint store", "redis", "sqlite")
}

// require rejects the value of a flag unless ok returns true after parsing.
func (f *flags) require(name, want string, ok func() bool) {
	f.checks = append(f.checks, func() error {
		if ok() {
			return nil
		}
		return fmt.Errorf("-%s %s: want %s", name, f.Lookup(name).Value, want)
	})
}

// peek returns the value of a flag before parsing, for one that decides the defaults of others.
func (f *flags) peek(name, otherwise string) string {
	for i, a := range f.args {
		a = strings.TrimLeft(a, "-")
		if v, ok := strings.CutPrefix(a, name+"="); ok {
			return v
		}
		if a == name && i+1 < len(f.args) {
			return f.args[i+1]
		}
	}
	return otherwise
}

// parse parses and checks the flags. For -h it writes the help to w and returns flag.ErrHelp.
func (f *flags) parse(w io.Writer, about string) error {
	f.SetOutput(io.Discard)
	err := f.Parse(f.args)
	if errors.Is(err, flag.ErrHelp) {
		fmt.Fprintf(w, "%s: %s\n", f.Name(), about)
		f.SetOutput(w)
		f.PrintDefaults()
		return err
	}
	if err == nil && f.NArg() > 0 && !f.positional {
		err = fmt.Errorf("unexpected argument %q", f.Arg(0))
	}
	for i := 0; i < len(f.checks) && err == nil; i++ {
		err = f.checks[i]()
	}
	if err != nil {
		return fmt.Errorf("%w (%w)", err, errUsage)
	}
	return nil
}
