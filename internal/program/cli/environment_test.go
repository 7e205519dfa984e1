package cli

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/test/harness/shipped"
)

func TestCommandsRunInADaemonsEnvironment(t *testing.T) {
	const token = "an-operators-token"
	ops := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !opshttp.BearerIs(r, []byte(token)) {
			w.WriteHeader(http.StatusUnauthorized)
		}
		_, _ = w.Write([]byte("{}"))
	}))
	defer ops.Close()
	tokens := filepath.Join(t.TempDir(), "ops-tokens")
	if err := os.WriteFile(tokens, []byte("destroy "+token+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for program, example := range map[string]string{"roomd": "host-1.env", "gatewayd": "gateway-1.env"} {
		t.Run(program, func(t *testing.T) {
			p, err := shipped.Unit("../../../deploy/systemd", program, "one", example, "10.0.0.11", nil)
			if err != nil {
				t.Fatal(err)
			}
			host, _, _ := net.SplitHostPort(p.Env["LIMPET_OPS"])
			p.Env["LIMPET_OPS"] = fmt.Sprintf("%s:%d", host, ops.Listener.Addr().(*net.TCPAddr).Port)
			p.Env["LIMPET_OPS_TOKEN_FILE"] = tokens
			for name, value := range p.Env {
				t.Setenv(name, value+"\r\n")
			}
			for _, command := range []string{"ps", "bans", "history", "room chat/a", "keys"} {
				if status, _, errOut := say(append(strings.Fields(command), "--json")...); status != 0 {
					t.Errorf("limpet %s: status %d, %s", command, status, errOut)
				}
			}
		})
	}
}

func TestListenAddressesBecomeURLs(t *testing.T) {
	for addr, want := range map[string]string{
		":7402": "http://127.0.0.1:7402", "0.0.0.0:1": "http://127.0.0.1:1", "[::]:1": "http://127.0.0.1:1", "[::1]:1": "http://[::1]:1",
		"host-1:7402": "http://host-1:7402", "https://host-1:7402": "https://host-1:7402", "host-1": "host-1",
	} {
		if got := opsURL(addr); got != want {
			t.Errorf("%s becomes %s, want %s", addr, got, want)
		}
	}
	t.Setenv("LIMPET_LISTEN", ":443\n")
	t.Setenv("LIMPET_TLS_CERT", "cert.pem")
	if got := localGateway(); got != "wss://127.0.0.1:443" {
		t.Errorf("the gateway is %s", got)
	}
}

func TestHostsDataIsNotThatOfDev(t *testing.T) {
	o := opsFlags{data: t.TempDir()}
	if err := o.findNodes(); err != nil || len(o.URLs) != 0 {
		t.Errorf("%v would be asked in place of a limpet dev that does not run: %v", o.URLs, err)
	}
	if err := os.WriteFile(filepath.Join(o.data, sqlitestore.FileName), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := o.findNodes(); err != nil || !slices.Equal(o.URLs, defaultOps) {
		t.Errorf("%v would be asked: %v", o.URLs, err)
	}
}
