//go:build linux

package serve

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
)

func TestAddressOnPlatforms(t *testing.T) {
	for _, c := range []struct {
		on           hosting
		args, listen string
		noTLS        bool
	}{
		{hosting{}, "--insecure-no-tls", "127.0.0.1:8080", true},
		{hosting{container: true}, "", "127.0.0.1:8080", false},
		{hosting{container: true}, "--insecure-no-tls", ":8080", true},
		{hosting{container: true}, "--insecure-no-tls --domain play.example", ":443", false},
		{hosting{port: "3000"}, "", ":3000", true},
		{hosting{port: "3000"}, "--listen :9000", ":9000", false},
		{hosting{port: "3000"}, "--domain play.example", ":443", false},
		{hosting{port: "http"}, "", "", false},
	} {
		s, err := newSettings("serve", "")
		if err != nil {
			t.Fatal(err)
		}
		if _, ok := s.flags.Parse(strings.Fields(c.args)); !ok {
			t.Fatalf("cannot parse %s", c.args)
		}
		s.hosting = c.on
		err = s.chooseListen()
		if (err != nil) != (c.listen == "") || s.listen != c.listen || s.noTLS != c.noTLS {
			t.Errorf("%+v: got %q, %t, %v", c, s.listen, s.noTLS, err)
		}
	}
}

func TestVolumeThatCannotBeWrittenGetsAdvice(t *testing.T) {
	t.Setenv("RAILWAY_REPLICA_ID", "1")
	for err, want := range map[error]string{syscall.EACCES: "RAILWAY_RUN_UID=0", syscall.EROFS: "writable volume"} {
		if got := adviseOnVolume(err); !strings.Contains(got.Error(), want) {
			t.Errorf("got %q, want %q in it", got, want)
		}
	}
}

func TestNewServerRefusesADiskThatTheNextDeployDiscards(t *testing.T) {
	volume := t.TempDir()
	defer func(real func(string, bool) (string, error)) { temporaryStorage = real }(temporaryStorage)
	temporaryStorage = func(dir string, _ bool) (string, error) {
		if strings.HasPrefix(dir, volume) {
			return "", nil
		}
		return "a temporary disk", nil
	}
	const redis = "redis://127.0.0.1:1"
	for name, c := range map[string]struct {
		settings
		key              string
		onVolume, hasRun bool
		noContainer      bool
		advice, problem  string
	}{
		"no setting":              {advice: "--backup-to"},
		"a machine":               {noContainer: true, advice: "--data"},
		"a machine with a bucket": {noContainer: true, settings: settings{backupTo: "s3://bucket/game"}, advice: "--data"},
		"a trial on a machine":    {noContainer: true, settings: settings{trial: true}, problem: "reboot loses all rooms"},
		"a volume":                {onVolume: true},
		"a trial":                 {settings: settings{trial: true}, problem: "loses all rooms"},
		"a test copy":             {settings: settings{restoredState: restoredState{testCopy: true}}, problem: "loses all rooms"},
		"a restart":               {hasRun: true, problem: "loses all rooms"},
		"a bucket":                {settings: settings{backupTo: "s3://bucket/game"}, problem: "restore"},
		"backups on a volume":     {settings: settings{backupTo: offsite.Destination(volume + "/new/folder")}, problem: "restore"},
		"backups beside the data": {settings: settings{backupTo: offsite.Destination(t.TempDir())}, advice: "--backup-to"},
		"Redis":                   {settings: settings{redis: redis}, advice: flags.ClusterKeyVariable},
		"Redis and a secret":      {settings: settings{redis: redis}, key: strings.Repeat("ab", 32)},
	} {
		t.Setenv(flags.ClusterKeyVariable, c.key)
		dir := datadir.Dir(t.TempDir())
		if c.onVolume {
			dir = datadir.Dir(volume)
		}
		if c.hasRun {
			if err := dir.WriteState(datadir.State{}); err != nil {
				t.Fatal(err)
			}
		}
		c.hosting.container = !c.noContainer
		problem, err := c.checkVolume(dir, zerolog.Nop())
		if (problem == "") != (c.problem == "") || !strings.Contains(problem, c.problem) {
			t.Errorf("%s: the problem is %q, want %q in it", name, problem, c.problem)
		}
		if (err == nil) != (c.advice == "") {
			t.Errorf("%s: got %v", name, err)
		}
		for _, remedy := range []string{"--trial", c.advice} {
			if err != nil && !strings.Contains(err.Error(), remedy) {
				t.Errorf("%s: %q does not name %s", name, err, remedy)
			}
		}
	}
}

// secretsDir returns a new data directory, and a function that prepares its secrets with a variable.
func secretsDir(t *testing.T, log io.Writer) (datadir.Dir, func(name, value string) error) {
	dir := datadir.Dir(t.TempDir())
	if err := initData(dir); err != nil {
		t.Fatal(err)
	}
	return dir, func(name, value string) error {
		t.Setenv(name, value)
		defer t.Setenv(name, "")
		return new(settings).prepareSecrets(dir, zerolog.New(log))
	}
}

func TestGivenClusterSecretIsUsedOrReported(t *testing.T) {
	const first, second = "the-first-secret-of-the-cluster", "the-second-secret-of-the-cluster"
	var log bytes.Buffer
	dir, start := secretsDir(t, &log)
	file := dir.Path("given")
	if start("LIMPET_CLUSTER_KEY_FILE", file) == nil || start(flags.ClusterKeyVariable, "short") == nil {
		t.Error("a new server starts without its given secret")
	}
	if err := os.WriteFile(file, []byte(first+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ name, value, active, logged string }{
		{"LIMPET_CLUSTER_KEY_FILE", file, first, ""},
		{flags.ClusterKeyVariable, second, second, "stay valid"},
		{"LIMPET_CLUSTER_KEY_FILE", file + ".gone", second, "cannot use LIMPET_CLUSTER_KEY_FILE"},
		{"LIMPET_NODE_KEY", file, second, "does not use LIMPET_NODE_KEY"},
		{flags.ClusterKeyVariable, first + ", " + second, first, ""},
	} {
		log.Reset()
		if err := start(c.name, c.value); err != nil || !strings.Contains(log.String(), c.logged) {
			t.Errorf("%+v: %v, and the log has %s", c, err, &log)
		}
		if held, _ := os.ReadFile(dir.Path(datadir.ClusterKey)); !bytes.HasPrefix(held, []byte(c.active)) || bytes.Count(held, []byte(first)) != 1 {
			t.Errorf("%+v: the file has %q", c, held)
		}
	}
}

func TestGivenTokensLastUntilTheyAreRemoved(t *testing.T) {
	const mia, ole = "moderate the-token-of-a-moderator mia", "destroy the-token-of-an-operator ole"
	dir, start := secretsDir(t, io.Discard)
	for _, c := range []struct{ name, value, want string }{
		{flags.OpsTokensVariable, mia + "," + ole, "mia ole"},
		{flags.OpsTokensVariable, ole, "ole"},
		{"LIMPET_OPS_TOKEN_FILE", dir.Path(datadir.OpsTokens), ""},
	} {
		err := start(c.name, c.value)
		tokens, _, _ := opshttp.ReadTokens(dir.Path(datadir.OpsTokens))
		want := strings.Fields("operator monitoring backend " + c.want)
		if err != nil || !slices.EqualFunc(tokens, want, func(t opshttp.Token, name string) bool { return t.Name == name }) {
			t.Errorf("%+v: got %v, %v", c, tokens, err)
		}
	}
	if err := start(flags.OpsTokensVariable, "moderate short"); !strings.Contains(fmt.Sprint(err), flags.OpsTokensVariable) {
		t.Errorf("a short token gets %v", err)
	}
}

func TestInstallDoesNotShowGivenSecrets(t *testing.T) {
	given := installedSettings{variables: variables{flags.ClusterKeyVariable: "hush", flags.OpsTokensVariable: "hush"}}
	for label, value := range given.labeled() {
		if masked(label, value) == value {
			t.Errorf("install shows %s", label)
		}
	}
}
