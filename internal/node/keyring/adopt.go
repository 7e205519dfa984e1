package keyring

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/atomicfile"
	"github.com/limpet-games/limpet/internal/node/flags"
)

// Adopt adds the secrets in given, one per line, to a key file, which need not exist, and makes the first the active one. The
// file's other secrets stay, because tokens and bans depend on them; Adopt returns their IDs. No node may be using the file.
func Adopt(path, given string) (others []string, err error) {
	held, err := readLines(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	steps, err := stepsToAdd(strings.Split(given, "\n"))
	if err != nil {
		return nil, err
	}
	lines := held
	for _, s := range append(steps, Step{Do: StepUse, ID: steps[0].ID}) {
		if lines, err = changeLines(lines, s, time.Now()); err != nil {
			return nil, err
		}
	}
	all, err := stepsToAdd(lines)
	if err != nil {
		return nil, fmt.Errorf("%s with the new secret: %w; start with the previous one, and run limpet keys --drop", path, err)
	}
	for _, s := range all {
		if !slices.Contains(steps, s) {
			others = append(others, s.ID)
		}
	}
	if slices.Equal(lines, held) {
		return others, nil
	}
	return others, atomicfile.Copy(path, atomicfile.Options{}, strings.NewReader(strings.Join(lines, "")))
}

// stepsToAdd returns a step for each secret in lines, or an error unless they make a valid key file.
func stepsToAdd(lines []string) (steps []Step, _ error) {
	for _, line := range lines {
		secret := secretOf(line)
		if secret == "" {
			continue
		}
		if len(secret) < flags.MinSecret {
			return nil, fmt.Errorf("a secret has %d bytes: want at least %d", len(secret), flags.MinSecret)
		}
		id, err := secretID(secret)
		if err != nil {
			return nil, err
		}
		steps = append(steps, Step{Do: StepAdd, ID: id, Secret: secret})
	}
	if len(steps) == 0 || len(steps) > maxSecrets {
		return nil, fmt.Errorf("there are %d secrets: want 1 to %d", len(steps), maxSecrets)
	}
	return steps, nil
}
