package serve

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/textfile"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/keyring"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/node/supervisor"
)

// Secrets from the environment are copied to the data directory at each start, where children, commands and backups find them.

const maxSecretsFile = 64 << 10

// unusedSecrets are settings of other commands that serve neither uses nor passes on.
var unusedSecrets = []string{"ops-tls-cert", "ops-tls-key", "cluster-ca", "node-cert", "node-key"}

// prepareSecrets takes the secrets that the environment has, and generates the others.
func (s *settings) prepareSecrets(dir datadir.Dir, log zerolog.Logger) error {
	for _, name := range unusedSecrets {
		if variable(name) != "" {
			log.Warn().Msgf("serve does not use %s", flags.EnvName(name))
		}
	}
	if err := takeClusterKey(dir.Path(datadir.ClusterKey), log); err != nil {
		return fmt.Errorf("%s or %s: %w", flags.ClusterKeyVariable, flags.EnvName("cluster-key-file"), err)
	}
	if err := ensureSecrets(dir); err != nil {
		return fmt.Errorf("generate secrets: %w", err)
	}
	if err := takeTokens(dir.Path(datadir.OpsTokens), log); err != nil {
		return err
	}
	// They must not reach the game's code, or the settings that a restore brings back.
	return errors.Join(os.Unsetenv(flags.ClusterKeyVariable), os.Unsetenv(flags.OpsTokensVariable))
}

// givenLines returns the lines in a variable, where commas may separate them, and then those of the file that a flag's
// variable names, unless that is the server's own. If the file cannot be read, it returns the former with the error.
func givenLines(name, fileFlag, own string) (text string, err error) {
	var more []byte
	if file := variable(fileFlag); file != "" && !isSameFile(file, own) {
		more, err = textfile.Read(file, maxSecretsFile)
		if err == nil && strings.TrimSpace(string(more)) == "" {
			err = fmt.Errorf("%s is empty", file)
		}
	}
	return strings.TrimSpace(strings.ReplaceAll(flags.Trim(os.Getenv(name)), ",", "\n") + "\n" + string(more)), err
}

// isSameFile reports whether path leads to own, which is absolute and may not exist yet.
func isSameFile(path, own string) bool {
	abs, _ := filepath.Abs(path) // after an error, neither comparison holds
	a, _ := os.Stat(path)
	b, _ := os.Stat(own)
	return abs == own || os.SameFile(a, b)
}

// hasGivenClusterKey reports whether the environment has the cluster secret. prepareSecrets reports a file that it cannot use.
func hasGivenClusterKey(dir datadir.Dir) bool {
	given, _ := givenLines(flags.ClusterKeyVariable, "cluster-key-file", dir.Path(datadir.ClusterKey))
	return given != ""
}

func takeClusterKey(path string, log zerolog.Logger) error {
	given, err := givenLines(flags.ClusterKeyVariable, "cluster-key-file", path)
	if err != nil && absent(path) {
		return err
	}
	if err != nil { // a server that has run before can do without it
		log.Warn().Err(err).Msgf("cannot use %s", flags.EnvName("cluster-key-file"))
	}
	if given == "" {
		return nil
	}
	others, err := keyring.Adopt(path, given)
	if len(others) > 0 {
		log.Warn().Strs("ids", others).Msg("the cluster secret is that of the environment; earlier ones stay valid until limpet keys --drop")
	}
	return err
}

// These lines enclose the environment's tokens in the token file.
const (
	givenTokensStart = "# From the environment; each start replaces these tokens.\n"
	givenTokensEnd   = "# End of the environment's tokens.\n"
)

// takeTokens replaces the tokens that the environment had at the last start, so that removing one there revokes it.
func takeTokens(path string, log zerolog.Logger) error {
	given, err := givenLines(flags.OpsTokensVariable, "ops-token-file", path)
	if err != nil { // the variable may be meant for an operator's commands
		log.Warn().Err(err).Msgf("cannot use %s", flags.EnvName("ops-token-file"))
	}
	held, err := textfile.Read(path, maxSecretsFile)
	if err != nil {
		return err
	}
	before, rest, _ := strings.Cut(string(held), givenTokensStart)
	_, after, _ := strings.Cut(rest, givenTokensEnd)
	text := before + after
	if given != "" {
		if _, err := opshttp.BestToken(strings.NewReader(given), flags.OpsTokensVariable+" or "+flags.EnvName("ops-token-file")); err != nil {
			return err
		}
		given = strings.NewReplacer(givenTokensStart, "", givenTokensEnd, "").Replace(given + "\n") // it may be another server's file
		text = strings.TrimSuffix(text, "\n") + "\n" + givenTokensStart + given + givenTokensEnd
	}
	if text == string(held) {
		return nil
	}
	return supervisor.WriteFile(path, []byte(text))
}
