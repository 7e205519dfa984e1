package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"

	"github.com/limpet-games/limpet/internal/base/sys/textfile"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// This file decides which cluster an admin command calls, and tells the operator.

const (
	maxCAFile       = 256 << 10
	identifyTimeout = 3 * time.Second // per node
)

// isFlag reports whether a setting was given on the command line.
func isFlag(f *flags.Set, name string) bool { return f.IsSet(name) && !f.FromEnv(name) }

// chooseContext returns the context that a command uses, or localContext. The first of these decides: the flags --ops,
// --data and --context, the variables of --ops and --data, the variable of --context, and the current context.
func (o *opsFlags) chooseContext(f *flags.Set, std Streams, store contextStore) (string, error) {
	direct := len(o.ops) > 0 || o.data != ""
	flagged := direct && (isFlag(f, "ops") || isFlag(f, "data"))
	switch named := isFlag(f, "context"); {
	case named && flagged && o.contextName != localContext:
		return "", errors.New("--context cannot be combined with --ops or --data")
	case named && o.contextName == localContext && !f.FromEnv("ops"):
		return localContext, nil
	case named:
		// The variables describe another cluster, whose token must not be sent to this one.
		for name, setting := range map[string]*string{"data": &o.data, "ops-token-file": &o.tokenFile, "ops-ca": &o.caFile} {
			if f.FromEnv(name) {
				*setting = ""
			}
		}
		if f.FromEnv("ops") {
			o.ops = nil
		}
		return o.contextName, nil
	case direct:
		if !flagged && o.contextName != "" && o.contextName != localContext {
			std.notice("LIMPET_OPS or LIMPET_DATA is set and overrides LIMPET_CONTEXT")
		}
		return localContext, nil
	case o.contextName != "":
		return o.contextName, nil
	}
	name, err := store.current()
	if err == nil && name != localContext {
		// The selection may be days old, and forgotten by a developer who has since started limpet dev.
		if local, _ := o.program.local(""); len(local.Ops) > 0 {
			std.notice("using context %s; add --context local for the cluster on this machine", name)
		}
	}
	return name, err
}

// connect sets up the client: the nodes to call, the token and the CA.
func (o *opsFlags) connect(f *flags.Set, std Streams) error {
	store := userContexts()
	name, err := o.chooseContext(f, std, store)
	if err != nil {
		return err
	}
	var saved clusterContext
	if name == localContext {
		err = o.findNodes()
	} else {
		saved, err = store.load(name)
		o.URLs, o.Token = saved.Ops, saved.Token
	}
	if err != nil {
		return err
	}
	if saved.Token != "" && store.exposed(name) {
		std.notice("other users have access to the token in %s: restrict it with chmod 600", store.path(name))
	}
	ca, err := readCA(o.caFile)
	if err == nil {
		o.HTTP, err = trusting(cmp.Or(ca, saved.CA))
	}
	if err == nil {
		err = o.readToken()
	}
	// Scripts that use no context get no additional output.
	if name != localContext || isTerminal(std.Err) {
		t := &target{client: o.Client, context: name, label: saved.Cluster, program: f.Program(), out: std.Err}
		o.BeforeChange = t.announce
	}
	return err
}

// target names the cluster that a command is about to change.
type target struct {
	client  admin.Client
	context string
	label   string // the cluster's expected label, or "" if unknown
	program string
	out     io.Writer

	once sync.Once
	err  error
}

// announce prints the cluster's name, once. It fails if the context leads to another cluster than when it was added,
// as happens when a tunnel's port is reused.
func (t *target) announce(ctx context.Context) error {
	t.once.Do(func() {
		who, url, err := identify(ctx, t.client)
		what := fmt.Sprintf("cluster %q at %s", who.Title, flags.MaskURL(url))
		switch {
		case err != nil: // the command itself will report it
			var urls []string
			for _, url := range t.client.URLs {
				urls = append(urls, flags.MaskURL(url))
			}
			what = "the cluster at " + strings.Join(urls, ", ")
		case t.label != "" && who.Cluster != t.label:
			t.err = fmt.Errorf("context %s is for cluster %q, but %s belongs to %q: nothing was changed; if that is "+
				"intended, add the context again", t.context, t.label, flags.MaskURL(url), who.Cluster)
			return
		}
		if t.context != localContext {
			what += " (context " + t.context + ")"
		}
		fmt.Fprintf(t.out, "%s: acting on %s\n", t.program, what)
	})
	return t.err
}

// identify asks the client's nodes in turn which cluster they belong to, and returns the first response with its URL.
func identify(ctx context.Context, c admin.Client) (who api.Caller, url string, err error) {
	c.Timeout = identifyTimeout
	first := admin.ErrNoNodes
	for i, url := range c.URLs {
		one := c
		one.URLs = []string{url}
		if who, err = admin.WhoAmI.Call(ctx, &one, admin.Nothing{}); err == nil {
			return who, url, nil
		}
		if i == 0 {
			first = cmp.Or(errors.Unwrap(err), err) // without the advice to set --ops
		}
	}
	return api.Caller{}, "", first
}

func registerCA(f *flags.Set, file *string) {
	f.String(file, "ops-ca", "", "FILE", "PEM CA certificates for https, instead of the system's")
}

// readCA returns the content of a CA file, or "" if there is none.
func readCA(file string) (string, error) {
	if file == "" {
		return "", nil
	}
	pem, err := textfile.Read(file, maxCAFile)
	if err != nil {
		return "", fmt.Errorf("--ops-ca: %w", err)
	}
	return string(pem), nil
}

// trusting returns an HTTP client that trusts only the given PEM certificates, or nil if ca is empty.
func trusting(ca string) (*http.Client, error) {
	if ca == "" {
		return nil, nil
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(ca)) {
		return nil, errors.New("--ops-ca: found no PEM certificate")
	}
	return &http.Client{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{RootCAs: roots}}}, nil
}

// promptSecret returns standard input. On a terminal, it prompts for one line and does not echo it.
func promptSecret(std Streams, prompt string) (io.Reader, error) {
	file, ok := std.In.(*os.File)
	if !ok || !term.IsTerminal(int(file.Fd())) {
		return std.In, nil
	}
	// In raw mode Ctrl-C ends the line instead of the process, which would leave the terminal without echo.
	state, err := term.MakeRaw(int(file.Fd()))
	if err != nil {
		return nil, fmt.Errorf("read token: %w", err)
	}
	line, err := term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{file, unescaped(std.Err)}, "").ReadPassword(prompt)
	if err = errors.Join(err, term.Restore(int(file.Fd()), state)); err != nil {
		return nil, fmt.Errorf("read token: %w", err)
	}
	return strings.NewReader(line), nil
}

// notice prints a line on standard error.
func (s Streams) notice(format string, args ...any) {
	fmt.Fprintln(s.Err, s.program.reword("limpet: notice: "+fmt.Sprintf(format, args...)))
}
