package host

import (
	"testing"

	"github.com/limpet-games/limpet/internal/node/flags"
)

func TestAdviceToRestoreHasNoSecrets(t *testing.T) {
	for want, args := range map[string][]string{
		`'s3://***@bucket/game?token=***&region=eu' --backup-key '***' --redis 'redis://***@redis:6379/0' --rooms-only`: {
			"--backup-to", "s3://id:se/cr@t@bucket/game?token=secret&region=eu", "--backup-key", "AGE-SECRET-KEY-1SECRET",
			"--redis", "redis://limpet:secret@redis:6379/0"},
		"s3://bucket/game --rooms-only": {"--backup-to", "s3://bucket/game"},
		"":                              nil,
	} {
		t.Setenv(flags.EnvName("redis"), "redis://installed")
		var b backupFlags
		f := flags.New("roomd", "")
		b.register(f)
		f.String(new(string), "redis", "", "URL", "the store")
		if _, ok := f.Parse(args); !ok {
			t.Fatalf("%q does not parse", args)
		}
		if got := restoreArgs(f, b.To); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
