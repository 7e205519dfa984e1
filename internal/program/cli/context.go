package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/admin"
)

// contextFlags are the flags of limpet context.
type contextFlags struct {
	json              bool
	ops               []string
	tokenFile, caFile string

	store contextStore
	std   Streams
}

func runContext(ctx context.Context, args []string, std Streams) int {
	c := contextFlags{store: userContexts(), std: std}
	f := newWithSubcommands("context", "Saves clusters under names, for admin commands.", 0, 2, args)
	f.Bool(&c.json, "json", "print JSON")
	f.List(&c.ops, "ops", "URL", "operations listeners to save", checkSavedOps)
	f.String(&c.tokenFile, "ops-token-file", "", "FILE", "admin token to save; - reads standard input")
	registerCA(f, &c.caFile)
	if status, ok := std.Parse(f, args); !ok {
		return status
	}
	given := append(f.Args(), "", "")
	do, name := cmp.Or(given[0], "list"), given[1]
	if err := c.check(f, do, name); err != nil {
		return f.Bad(err)
	}
	var err error
	switch do {
	case "add":
		err = c.add(ctx, name)
	case "use":
		err = c.use(name)
	case "remove":
		err = c.remove(name)
	}
	if err == nil && (do == "list" || c.json) {
		err = c.list()
	}
	return std.Status("context", err)
}

func checkSavedOps(addr string) error {
	if strings.Contains(addr, "@") {
		return errors.New("want a URL without a user or password")
	}
	return checkOps(addr)
}

func (c *contextFlags) check(f *flags.Set, do, name string) error {
	if err := subcommandsOf["context"].check(do); err != nil {
		return err
	}
	for _, flag := range []string{"ops", "ops-token-file", "ops-ca"} {
		if do != "add" && isFlag(f, flag) {
			return fmt.Errorf("--%s requires add", flag)
		}
	}
	switch {
	case do == "list" && name != "":
		return fmt.Errorf("unexpected argument %q", name)
	case do == "list":
		return nil
	case name == "":
		return fmt.Errorf("want %s NAME", do)
	case name == localContext && do != "use":
		return errors.New("the context local is built in: it is the cluster on this machine")
	case do == "add" && len(c.ops) == 0:
		return errors.New("add requires --ops")
	}
	return checkContextName(name)
}

// say reports a change, unless the output is JSON.
func (c *contextFlags) say(format string, args ...any) {
	if !c.json {
		fmt.Fprintf(c.std.Out, format+"\n", args...)
	}
}

func (c *contextFlags) add(ctx context.Context, name string) (err error) {
	var saved clusterContext
	for _, addr := range c.ops {
		saved.Ops = append(saved.Ops, opsURL(addr))
	}
	if saved.CA, err = readCA(c.caFile); err != nil {
		return err
	}
	if saved.Token, err = c.token(); err != nil {
		return err
	}
	client := admin.Client{URLs: saved.Ops, Token: saved.Token}
	if client.HTTP, err = trusting(saved.CA); err != nil {
		return err
	}
	who, _, failed := identify(ctx, client)
	saved.Cluster = who.Cluster
	done := "added"
	if _, err := os.Stat(c.store.path(name)); err == nil {
		done = "replaced"
	}
	if err := c.store.save(name, saved); err != nil {
		return fmt.Errorf("save context: %w", err)
	}
	switch {
	case failed != nil: // the cluster may be down, or behind a tunnel that is not open yet
		c.say("context %s %s", name, done)
		c.std.notice("the cluster could not be identified: %v", failed)
	case who.Name == "":
		c.say("context %s %s: cluster %q, which requires no token", name, done, who.Title)
	default:
		c.say("context %s %s: cluster %q, as %s with the role %s", name, done, who.Title, display.Printable(who.Name), display.Printable(who.Role))
	}
	if saved.Token != "" && slices.ContainsFunc(saved.Ops, inTheClear) {
		c.std.notice("the token is sent unencrypted: use https, or a trusted network")
	}
	if current, _ := c.store.current(); current != name { // if it is unknown, the advice still holds
		c.say("select it with --context %s, or with %s use %[1]s", name, c.std.program.reword("limpet context"))
	}
	return nil
}

func inTheClear(ops string) bool {
	u, err := url.Parse(ops)
	return err == nil && u.Scheme == "http" && !flags.IsLoopbackHost(u.Hostname())
}

// token returns the token to save, which may be empty.
func (c *contextFlags) token() (best string, err error) {
	switch c.tokenFile {
	case "":
	case "-":
		var in io.Reader
		if in, err = promptSecret(c.std, "token: "); err == nil {
			best, err = opshttp.BestToken(in, "standard input")
		}
	default:
		_, best, err = opshttp.ReadTokens(c.tokenFile)
	}
	return best, err
}

func (c *contextFlags) use(name string) error {
	if name != localContext {
		if _, err := c.store.load(name); err != nil {
			return err
		}
	}
	if err := c.store.setCurrent(name); err != nil {
		return fmt.Errorf("select context: %w", err)
	}
	c.say("the current context is %s", name)
	if !c.json {
		c.noteOverride(name)
	}
	return nil
}

// noteOverride says so if a variable keeps the current context from taking effect.
func (c *contextFlags) noteOverride(current string) {
	for _, flag := range []string{"ops", "data", "context"} {
		if v := variable(flag); v != "" && (flag != "context" || v != current) {
			c.std.notice("%s is set and overrides the current context", flags.EnvName(flag))
			return
		}
	}
}

func (c *contextFlags) remove(name string) error {
	if _, err := os.Lstat(c.store.path(name)); c.store == "" || errors.Is(err, os.ErrNotExist) {
		return c.store.unknown(name)
	}
	current, _ := c.store.current() // a damaged selection is no reason to keep a token
	if current == name {
		if err := c.store.setCurrent(localContext); err != nil {
			return fmt.Errorf("select context: %w", err)
		}
	}
	if err := os.Remove(c.store.path(name)); err != nil {
		return err
	}
	c.say("context %s removed", name)
	if current == name {
		c.say("the current context is %s", localContext)
	}
	return nil
}

// listedContext is a row of limpet context list. It must never hold the token.
type listedContext struct {
	Name    string   `json:"name"`
	Current bool     `json:"current"`
	Cluster string   `json:"cluster,omitempty"`
	Ops     []string `json:"ops"`
	Token   bool     `json:"token"` // one is saved
	CA      bool     `json:"ca"`
	Error   string   `json:"error,omitempty"`
}

func (c *contextFlags) list() error {
	names, err := c.store.names()
	if err != nil {
		return err
	}
	current, err := c.store.current()
	if err != nil {
		c.std.notice("%v", err)
	}
	all := []listedContext{{Name: localContext, Current: current == localContext, Ops: []string{}}}
	for _, name := range names {
		saved, err := c.store.load(name)
		row := listedContext{name, name == current, saved.Cluster, append([]string{}, saved.Ops...), saved.Token != "", saved.CA != "", ""}
		if err != nil {
			row.Error = err.Error()
		}
		all = append(all, row)
	}
	if current != localContext || variable("context") != "" {
		defer c.noteOverride(current)
	}
	if c.json {
		return PrintJSON(c.std.Out, map[string]any{"contexts": all})
	}
	w := tabwriter.NewWriter(c.std.Out, 0, 4, 2, ' ', 0)
	fmt.Fprintln(w, "CURRENT\tNAME\tCLUSTER\tTOKEN\tOPS")
	for _, row := range all {
		mark, token := "", "-"
		if row.Current {
			mark = "*"
		}
		if row.Token {
			token = "saved"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", mark, row.Name, display.Printable(cmp.Or(row.Cluster, "-")), token,
			display.Printable(cmp.Or(row.Error, strings.Join(row.Ops, ","), "this machine")))
	}
	return w.Flush()
}

// offerContexts adds the names of the saved contexts to a completion, and optionally the built-in one.
func (c *completion) offerContexts(typed string, local bool) {
	if local {
		c.offer(typed, localContext, "the cluster on this machine")
	}
	names, _ := userContexts().names() // completion has no way to report an error
	for _, name := range names {
		c.offer(typed, name, "")
	}
}
