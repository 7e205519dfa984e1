package typescript

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/internal/base/state/schema"
	"github.com/limpet-games/limpet/internal/base/sys/textfile"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// describeTimeout limits how long a program may take to describe itself.
const describeTimeout = 30 * time.Second

// RefusedError is the output of a program that cannot start, for example because a kind is invalid.
type RefusedError string

func (e RefusedError) Error() string { return string(e) }

// InvalidError is the RefusedError of a program that cannot start on any machine, because its kinds are invalid.
type InvalidError struct{ RefusedError }

func (e InvalidError) Unwrap() error { return e.RefusedError }

// Describe runs a room host program, given with its leading arguments, and returns its kinds. If the program would
// not start, the error is or wraps a RefusedError.
func Describe(ctx context.Context, program ...string) (*schema.Program, error) {
	d, err := runDescribe(ctx, program)
	if err != nil {
		return nil, err
	}
	return &d.Program, nil
}

// Serves reports whether a room host program has a kind, which may be one without types. It fails like Describe.
func Serves(ctx context.Context, kind string, program ...string) (bool, error) {
	d, err := runDescribe(ctx, program)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(d.Kinds, func(k api.KindDescription) bool { return k.Kind == kind }), nil
}

// description is the output of a program's describe command.
type description struct {
	schema.Program
	Build string                `json:"build"`
	Kinds []api.KindDescription `json:"kinds"`
}

func runDescribe(ctx context.Context, program []string) (*description, error) {
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, program[0], append(program[1:], "describe")...)
	cmd.WaitDelay = time.Second
	raw, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && len(exit.Stderr) > 0 {
		refused := RefusedError(strings.TrimSpace(string(exit.Stderr)))
		if bytes.Contains(raw, []byte(schema.Invalid)) {
			return nil, InvalidError{refused}
		}
		return nil, refused
	}
	var d description
	if err == nil {
		err = json.Unmarshal(textfile.FindJSON(raw, `{"build":`), &d)
	}
	if err != nil {
		return nil, fmt.Errorf("not a room host (its main function must call host.Main): %w", err)
	}
	if d.Data == nil {
		return nil, errors.New("program does not report its types: rebuild it with this release of Limpet")
	}
	d.Path = strings.Join(strings.Fields(d.Path), " ") // it goes into a comment
	if clientversion.Tag(d.Build) != "" {              // otherwise SetVersion asks Git
		d.Clients = d.Clients.OfBuild(d.Build)
	}
	return &d, nil
}
