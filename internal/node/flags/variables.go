package flags

import (
	_ "embed"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/rs/zerolog"
)

// settingVariables lists the environment variables of all programs, one per line. A test keeps it complete.
//
//go:embed variables.txt
var settingVariables string

// Environment variables that have no flag. Processes set them for their children or successors.
const (
	// DevSecretVariable passes the secret of limpet dev to its gateways.
	DevSecretVariable = "LIMPET_DEV_SECRET"
	// DevNodeVariable is set for every node of limpet dev.
	DevNodeVariable = "LIMPET_UNDER_DEV"
	// ServeDataVariable passes the data directory of serve to its children.
	ServeDataVariable = "LIMPET_UNDER_SERVE"
	// ResultVariable tells a command that serve runs to write its result to file descriptor 3.
	ResultVariable = "LIMPET_RESULT_PIPE"
	// InheritVariable passes a process's state to its successor in a handover.
	InheritVariable = "LIMPET_INHERIT"
)

// ConfigDirVariable names the directory of the CLI's contexts, instead of the user's configuration directory.
const ConfigDirVariable = "LIMPET_CONFIG_DIR"

// Variables that hold secrets of serve. They have no flags, because a process listing would show those.
const (
	ClusterKeyVariable = "LIMPET_CLUSTER_KEY"
	OpsTokensVariable  = "LIMPET_OPS_TOKENS"
)

// otherVariables are known variables that have no flag: processes set them for their children, or tests read them.
var otherVariables = []string{
	"LIMPET_INSTALLATION", ClusterKeyVariable, OpsTokensVariable,
	DevNodeVariable, DevSecretVariable, InheritVariable, "LIMPET_ISOLATED", "LIMPET_NODE", "LIMPET_CHROMIUM", "LIMPET_E2E_LOGS",
	"LIMPET_HOSTILE", "LIMPET_SHOTS", "LIMPET_SIM_HOURS", "LIMPET_SIM_SEED", "LIMPET_SOAK", ConfigDirVariable, ServeDataVariable,
	"LIMPET_CONFIRM_AFTER", "LIMPET_NO_GUESTS", "LIMPET_ACCEPT_BUILD", "LIMPET_TRIAL", "LIMPET_RUN_TASKS", // flags of a built game's serve command
	"LIMPET_BACKUP_EVERY", "LIMPET_BACKUP_KEEP", "LIMPET_BACKUP_LIMIT", "LIMPET_BACKUP_TO", "LIMPET_BACKUP_KEY",
}

// serviceLink matches the variables that Kubernetes sets for a service called limpet-something.
var serviceLink = regexp.MustCompile(`^[^=]*_(SERVICE_HOST|SERVICE_PORT(_[^=]*)?|PORT_\d+_(TCP|UDP)(_[^=]*)?)=|_PORT=(tcp|udp)://`)

// StrayVariable is an environment variable that looks like a setting, but belongs to none.
type StrayVariable struct {
	Name    string
	Nearest string // the known variable that was probably meant, or ""
}

// StrayVariables returns the stray variables in environ, sorted by name.
func StrayVariables(environ []string) (strays []StrayVariable) {
	known := strings.Fields(settingVariables)
	for _, v := range environ {
		name, _, _ := strings.Cut(v, "=")
		prefix, setting, _ := strings.Cut(strings.ToUpper(name), "_")
		switch meant := "LIMPET_" + setting; {
		case slices.Contains(known, name) || slices.Contains(otherVariables, name) || serviceLink.MatchString(v):
		case prefix == "LIMPET":
			strays = append(strays, StrayVariable{name, nearest(meant, known)})
		case prefix != "LIMIT" && distance(prefix, "LIMPET") <= 2 && slices.Contains(known, meant):
			strays = append(strays, StrayVariable{name, meant})
		}
	}
	slices.SortFunc(strays, func(a, b StrayVariable) int { return strings.Compare(a.Name, b.Name) })
	return strays
}

// LogStrays logs the stray variables in the environment. Bad does not print them again afterwards.
func (f *Set) LogStrays(log zerolog.Logger) {
	logStrays(log, os.Environ())
	f.strays = true
}

// logStrays logs stray variables. One that resembles no setting probably belongs to the game.
func logStrays(log zerolog.Logger, environ []string) {
	for _, v := range environ {
		if name, _, _ := strings.Cut(v, "="); name == ClusterKeyVariable || name == OpsTokensVariable { // serve does not pass them on
			log.Warn().Str("variable", name).Msg("only serve uses this secret: a node needs --cluster-key-file and --ops-token-file")
		}
	}
	for _, s := range StrayVariables(environ) {
		if s.Nearest == "" {
			log.Info().Str("variable", s.Name).Msg("unknown environment variable: only the game's code can use it")
			continue
		}
		log.Warn().Str("variable", s.Name).Str("nearest", s.Nearest).Msg("unknown environment variable, probably misspelled")
	}
}

// nearest returns the known name most similar to name, or "". Names are similar if they differ in a few letters or by
// trailing words.
func nearest(name string, known []string) (best string) {
	least := 0
	for _, r := range known {
		d := distance(name, r)
		near := d <= 1+(len(name)-len("LIMPET_"))/5 || strings.HasPrefix(name, r+"_") || strings.HasPrefix(r, name+"_")
		if near && (best == "" || d < least) {
			best, least = r, d
		}
	}
	return best
}

// distance returns the Levenshtein distance between a and b.
func distance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			replaced := diagonal
			if a[i] != b[j] {
				replaced++
			}
			diagonal = row[j+1]
			row[j+1] = min(replaced, row[j]+1, diagonal+1)
		}
	}
	return row[len(b)]
}
