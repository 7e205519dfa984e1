package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/keyring"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
)

type keysFlags struct {
	opsFlags
	add, force bool
	use, drop  string
}

func (k *keysFlags) flags() *flags.Set {
	f := flags.New("limpet keys", "Lists each node's cluster secrets by ID, or runs a key rotation step: --add, --use, then "+
		"--drop. Every node writes each step to its key file. Steps need the destroy role and a room host in --ops. Exit "+
		"status 3 means some nodes missed the step: repeat it.")
	k.register(f)
	f.Bool(&k.add, "add", "add a new random secret")
	f.String(&k.use, "use", "", "ID", "switch to a secret that all nodes accept")
	f.String(&k.drop, "drop", "", "ID", "remove an unused secret; rejected, with the expiry time, while resume tokens it signed "+
		"are valid")
	f.Bool(&k.force, "force", "drop anyway; players with those tokens cannot resume")
	return f
}

func runKeys(ctx context.Context, args []string, std Streams) int {
	var k keysFlags
	f := k.flags()
	if status, ok := k.parse(f, args, std); !ok {
		return status
	}
	order, ok := k.order()
	if !ok {
		return f.Bad(errors.New("--add, --use and --drop are mutually exclusive"))
	}
	noteEnv(f, "force", order.Force, "the secret is dropped even if its resume tokens are still valid")
	var a api.SecretsAnswer
	var err error
	if order.Do == "" {
		a, err = admin.GetSecrets.Call(ctx, &k.Client, admin.Nothing{})
	} else {
		a, err = admin.ChangeSecrets.Call(ctx, &k.Client, order)
	}
	if err == nil {
		err = k.say(std.Out, a, func() error { return printSecrets(std.Out, order, a) })
	}
	if err == nil && a.Answered < a.Asked {
		return exitIncomplete
	}
	return std.Status("keys", err)
}

// order returns the step that the flags select, or the zero value. It reports false if they select several.
func (k *keysFlags) order() (o api.SecretsOrder, ok bool) {
	n := 0
	for _, s := range []struct {
		given bool
		order api.SecretsOrder
	}{{k.add, api.SecretsOrder{Do: keyring.StepAdd}},
		{k.use != "", api.SecretsOrder{Do: keyring.StepUse, ID: k.use}},
		{k.drop != "", api.SecretsOrder{Do: keyring.StepDrop, ID: k.drop, Force: k.force}}} {
		if s.given {
			o = s.order
			n++
		}
	}
	return o, n <= 1
}

func printSecrets(out io.Writer, order api.SecretsOrder, a api.SecretsAnswer) error {
	w := tabwriter.NewWriter(out, 0, 4, 2, ' ', 0)
	fmt.Fprintln(w, "NODE\tROLE\tACTIVE\tALSO ACCEPTED")
	for _, n := range a.Nodes {
		uses, also := "none", "-"
		if len(n.Secrets) > 0 {
			uses = n.Secrets[0]
		}
		if len(n.Secrets) > 1 {
			also = strings.Join(n.Secrets[1:], " ")
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", nameOf(n.Node), n.Role, uses, also)
	}
	for _, m := range a.Missing {
		fmt.Fprintf(w, "%s\tfailed: %s\n", nameOf(m.Node), m.Why)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	_, err := fmt.Fprintf(out, "\n%d of %d nodes responded; %s\n", a.Answered, a.Asked, nextStep(order, a))
	return err
}

// nextStep describes the next step of a key rotation.
func nextStep(order api.SecretsOrder, a api.SecretsAnswer) string {
	var rings [][]string
	for _, n := range a.Nodes {
		rings = append(rings, n.Secrets)
	}
	switch {
	case len(a.Missing) > 0:
		return "repeat this command when all nodes respond"
	case len(rings) == 0 || slices.ContainsFunc(rings, func(r []string) bool { return len(r) == 0 }):
		return "some nodes have no --cluster-key-file"
	case slices.ContainsFunc(rings, func(r []string) bool { return !same(r, rings[0]) }):
		return "secrets differ: fix that first, with --add if one is missing, or in the key files"
	case len(rings[0]) == 1:
		return "all use the same secret: start a rotation with --add"
	case order.Do == keyring.StepAdd:
		return "next: --use " + a.ID
	}
	return "next: --use " + rings[0][1] + ", or finish the rotation with --drop " + rings[0][1] +
		" once the resume tokens it signed have expired"
}

// same reports whether two nodes have the same active secret and accept the same others.
func same(a, b []string) bool {
	a, b = slices.Clone(a), slices.Clone(b)
	slices.Sort(a[1:])
	slices.Sort(b[1:])
	return slices.Equal(a, b)
}
