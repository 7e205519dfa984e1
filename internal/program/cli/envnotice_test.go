package cli

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/test/support/localnet"
)

// A variable acts exactly like its flag, except for the notice.
func TestDangerousVariablesPrintANotice(t *testing.T) {
	for _, tt := range []struct {
		args, flag, value string
		notice            bool
	}{
		{"saved arena/one --remove", "yes", "true", true},
		{"saved arena/one --remove", "yes", "false", false},
		{"saved arena/one --remove --dry-run", "yes", "true", false},
		{"saved arena/one --remove --yes", "yes", "true", false},
		{"saved arena/one --yes --json", "remove", "1", true},
		{"saved arena/one", "remove", "true", true},
		{"restart host-1 --within 1s", "force", "true", true},
		{"restart host-1 --dry-run", "force", "true", false},
		{"rollout", "force", "true", true},
		{"rollout --force=false", "force", "false", false},
		{"rollout --confirm", "force", "true", false},
		{"rollout", "confirm", "true", true},
		{"keys --drop a1", "force", "true", true},
		{"keys --use a1", "force", "true", false},
	} {
		variable := flags.EnvName(tt.flag)
		t.Run(variable+"="+tt.value+" "+tt.args, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				mux := http.NewServeMux()
				mux.Handle("/v1/saved/", &savedStore{})
				mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("{}")) })
				ops := localnet.NewServer(t, mux)
				defer ops.Close()
				args := append(strings.Fields(tt.args), "--ops", ops.URL)

				wantStatus, wantOut, errOut := say(append(args, "--"+tt.flag+"="+tt.value)...)
				if strings.Contains(errOut, variable) {
					t.Errorf("the flag prints a notice: %s", errOut)
				}
				t.Setenv(variable, tt.value)
				status, out, errOut := say(args...)
				if status != wantStatus || out != wantOut {
					t.Errorf("status %d, stdout %q; with the flag: %d, %q", status, out, wantStatus, wantOut)
				}
				if got := strings.Contains(errOut, "notice: "+variable+" is set"); got != tt.notice {
					t.Errorf("notice: %t, want %t; stderr %q", got, tt.notice, errOut)
				}
			})
		})
	}
}
