//go:build e2e && linux

package ship

import (
	"bufio"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/test/support/wait"
)

// browser is Chromium, driven by web/test/ship.mjs.
type browser struct {
	t     *testing.T
	in    io.Writer
	lines chan []byte
}

// view is the state of the page.
type view struct {
	Opened, Closed int // WebSockets so far
	User, Edition  string
	Coin           struct{ X, Y float64 }
	Secure         bool
}

// certificate returns the server's certificate, after verifying it. A service counts as started before it has one.
func certificate(t *testing.T, roots *x509.CertPool) *x509.Certificate {
	t.Helper()
	var conn *tls.Conn
	wait.For(t, "the server has a certificate", func() (err error) {
		conn, err = tls.Dial("tcp", domain+":443", &tls.Config{RootCAs: roots})
		return err
	})
	defer func() { _ = conn.Close() }()
	return conn.ConnectionState().PeerCertificates[0]
}

// startBrowser starts a browser that trusts one certificate.
func startBrowser(t *testing.T, trusted *x509.Certificate) *browser {
	key := sha256.Sum256(trusted.RawSubjectPublicKeyInfo)
	cmd := exec.CommandContext(t.Context(), "node", checkout+"/web/test/ship.mjs", "https://"+domain+"/",
		base64.StdEncoding.EncodeToString(key[:]))
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGINT) } // it then closes Chromium
	cmd.Stderr, cmd.WaitDelay = t.Output(), 30*time.Second
	in, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, errors.Join(err, cmd.Start()))
	t.Cleanup(func() { _ = cmd.Wait() })
	b := &browser{t: t, in: in, lines: make(chan []byte, 1)}
	go func() {
		defer close(b.lines)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			b.lines <- []byte(lines.Text())
		}
	}()
	return b
}

func (b *browser) do(command string) (v view) {
	b.t.Helper()
	_, err := fmt.Fprintln(b.in, command)
	must(b.t, errors.Join(err, json.Unmarshal(wait.Receive(b.t, "the browser completes "+command, b.lines), &v)))
	b.t.Logf("%s: %+v", command, v)
	return v
}
