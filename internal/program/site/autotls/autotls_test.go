package autotls

import (
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/mholt/acmez/v3/acme"
)

func TestParseDomain(t *testing.T) {
	for s, want := range map[string]string{
		"Play.Example.": "play.example", "spül.example": "xn--spl-ioa.example",
		"": "", "localhost": "", "https://play.example": "", "play.example:443": "", "*.play.example": "", "192.0.2.1": "192.0.2.1",
		"2001:DB8:0::1": "2001:db8::1", "0.0.0.0": "", "fe80::1%eth0": "", "192.0.2.1:443": "",
		"play..example": "", "../play.example": "", "play.example/": "", "a b.example": "",
	} {
		if got, err := ParseDomain(s); got != want || (err == nil) != (want != "") {
			t.Errorf("%q: got %q, %v; want %q", s, got, err, want)
		}
	}
}

func TestRedirect(t *testing.T) {
	for from, want := range map[string]string{
		"http://play.example/a%2Fb?room=1": "https://play.example/a%2Fb?room=1",
		"http://play.example:8080/":        "https://play.example:8443/",
		"http://[2001:db8::1]/":            "https://[2001:db8::1]/",
		"http://play.example//other.test":  "https://play.example//other.test",
	} {
		w := httptest.NewRecorder()
		Redirect(8443, func(host string) string { return host }).ServeHTTP(w, httptest.NewRequest(http.MethodPost, from, nil))
		if got := w.Header().Get("Location"); got != want || w.Code != http.StatusPermanentRedirect {
			t.Errorf("%s: %d to %s, want %s", from, w.Code, got, want)
		}
	}
}

func TestExplainPortThatIsNotPermitted(t *testing.T) {
	err := ExplainListen(&net.OpError{Op: "listen", Err: os.NewSyscallError("bind", syscall.EACCES)})
	if !strings.Contains(err.Error(), "CAP_NET_BIND_SERVICE") {
		t.Error(err)
	}
}

func TestBlockedPortsAreExplained(t *testing.T) {
	got := explain("play.example", acme.Problem{Type: acme.ProblemTypeConnection, Detail: "Timeout during connect"}).Error()
	if want := "play.example: the certificate authority cannot connect: open ports 80 and 443"; !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want the prefix %q", got, want)
	}
}

func TestProfileForAnAddress(t *testing.T) {
	for want, cfg := range map[string]Config{
		"shortlived": {Directory: LetsEncrypt, Domains: []string{"play.example", "192.0.2.1"}},
		"tlsserver":  {Directory: LetsEncrypt, Domains: []string{"192.0.2.1"}, Profile: "tlsserver"},
		"":           {Directory: LetsEncrypt, Domains: []string{"play.example"}},
	} {
		if got := cfg.profile(); got != want {
			t.Errorf("%+v: got %q, want %q", cfg, got, want)
		}
	}
}
