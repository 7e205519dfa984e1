package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/admin"
)

// The default operations addresses of a gateway and a room host.
var defaultOps = []string{"http://127.0.0.1:7412", "http://127.0.0.1:7402"}

// opsFlags are the flags of all admin commands: which cluster to call, and the output format.
type opsFlags struct {
	json                    bool
	data, tokenFile, caFile string
	contextName             string
	ops                     []string

	// Set by parse.
	admin.Client
	program *Program
	isLocal bool // nothing selects another cluster than that of this machine
}

func (o *opsFlags) register(f *flags.Set) {
	f.Bool(&o.json, "json", "print JSON")
	f.String(&o.contextName, "context", "", "CONTEXT", "cluster saved by limpet context; defaults to the current one",
		checkContextName)
	f.List(&o.ops, "ops", "URL", "operations listeners to try in order, such as http://127.0.0.1:7412 or :7412; defaults to "+
		"limpet dev's, then the default ports", checkOps)
	f.String(&o.data, "data", "", "DIR", "data directory of the limpet dev cluster")
	f.String(&o.tokenFile, "ops-token-file", "", "FILE", "admin token, bare or as ROLE TOKEN [NAME]; the highest role is used")
	registerCA(f, &o.caFile)
}

func checkOps(addr string) error { return flags.HTTPURL(opsURL(addr)) }

// parse parses a command's arguments and finds the nodes to call. If ok is false, the command must exit with status.
func (o *opsFlags) parse(f *flags.Set, args []string, std Streams) (status int, ok bool) {
	if status, ok := std.Parse(f, args); !ok {
		return status, false
	}
	o.program = std.program
	if err := o.connect(f, std); err != nil {
		return f.Bad(errors.New(std.program.reword(err.Error()))), false
	}
	return 0, true
}

// readToken reads the token file, if there is one.
func (o *opsFlags) readToken() (err error) {
	if o.tokenFile != "" {
		_, o.Token, err = opshttp.ReadTokens(o.tokenFile)
	}
	return err
}

// findNodes sets the operations listeners to try, in order, and the token file that belongs to them.
func (o *opsFlags) findNodes() error {
	for _, addr := range o.ops {
		o.URLs = append(o.URLs, opsURL(addr))
	}
	if len(o.URLs) > 0 {
		served := o.servedTokenFile()
		o.tokenFile, o.isLocal = cmp.Or(o.tokenFile, served), served != ""
		return nil
	}
	o.isLocal = true
	local, err := o.program.local(o.data)
	if err != nil {
		return err
	}
	o.URLs = local.Ops
	switch {
	case len(local.Ops) > 0 && local.TokenFile != "": // any user could listen on the default ports
		o.tokenFile = cmp.Or(o.tokenFile, local.TokenFile)
	case o.data == "" || isStore(o.data):
		o.URLs = slices.Concat(local.Ops, defaultOps)
	}
	return nil
}

// servedTokenFile returns the token file of the local serve if LIMPET_OPS is its own setting, as in its container, or else "".
func (o *opsFlags) servedTokenFile() string {
	if !slices.Equal(o.ops, []string{variable("ops")}) {
		return ""
	}
	local, _ := o.program.local(o.data) // the variable may name any other cluster
	if len(local.Ops) == 0 || opsURL(strings.TrimPrefix(local.Ops[0], "http://")) != o.URLs[0] {
		return ""
	}
	return local.TokenFile
}

// say prints a response as JSON with --json, and otherwise calls text.
func (o *opsFlags) say(out io.Writer, answer any, text func() error) error {
	if o.json {
		return PrintJSON(out, answer)
	}
	return text()
}

// PrintJSON prints v as indented JSON that is safe for a terminal.
func PrintJSON(w io.Writer, v any) error {
	e := json.NewEncoder(terminalJSON{w})
	e.SetIndent("", "  ")
	return e.Encode(v)
}

// exitIncomplete is the exit status when some nodes did not respond.
const exitIncomplete = 3

// aboutIncomplete ends the help of the commands that return exitIncomplete.
const aboutIncomplete = "\n\nExits with status 3 if some nodes do not respond."

// wait returns after d, or with an error when ctx ends first.
func wait(ctx context.Context, d time.Duration) error {
	retry.Sleep(ctx, d)
	return ctx.Err()
}

// nameOf returns the NAME of a node ID NAME#BOOT.
func nameOf(node string) string { name, _, _ := strings.Cut(node, "#"); return name }
