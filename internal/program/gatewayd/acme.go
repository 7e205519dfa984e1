package gatewayd

import (
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"net/mail"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/limpet-games/limpet/internal/base/sys/textfile"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/program/site/autotls"
)

// renewalCheckInterval is a variable for tests, whose certificates last seconds.
var renewalCheckInterval = time.Minute

// acmeFlags configures automatic certificates.
type acmeFlags struct {
	domains                    []string
	data, email, directory, ca string
	profile, binding, staging  string
}

func (a *acmeFlags) register(f *flags.Set) {
	f.List(&a.domains, "domain", "NAME", "obtain and renew certificates for these names or one IP address with ACME, accepting the certificate "+
		"authority's terms; --listen then defaults to :443", func(s string) error {
		_, err := autotls.ParseDomain(s)
		return err
	})
	f.String(&a.data, "acme-data", "", "DIR", "directory for the ACME account and certificates; required with --domain")
	f.String(&a.email, "acme-email", "", "ADDRESS", "contact address for the certificate authority", func(s string) error {
		if parsed, err := mail.ParseAddress(s); s != "" && (err != nil || parsed.Address != s) {
			return fmt.Errorf("%q: want an address such as ops@game.example", s)
		}
		return nil
	})
	f.String(&a.directory, "acme-directory", autotls.LetsEncrypt, "URL", "ACME directory of the certificate authority", checkDirectory)
	f.String(&a.staging, "acme-staging", "", "URL", "ACME directory at which to retry until a validation succeeds; defaults to "+
		"Let's Encrypt's staging server if that is the authority", func(s string) error {
		if s == "" {
			return nil
		}
		return checkDirectory(s)
	})
	f.String(&a.profile, "acme-profile", "", "NAME", "certificate profile; defaults to the authority's own, or to shortlived for an "+
		"IP address at Let's Encrypt")
	f.String(&a.binding, "acme-eab-file", "", "FILE", "external account binding, as KEY_ID HMAC_KEY, for authorities that need an account")
	f.String(&a.ca, "acme-ca", "", "FILE", "PEM CA certificates that verify --acme-directory, instead of the system's")
}

func checkDirectory(s string) error {
	if u, err := url.Parse(s); err != nil || u.Scheme != "https" || u.Host == "" {
		return fmt.Errorf("%s: want https://HOST/PATH", flags.MaskURL(s))
	}
	return nil
}

// readBinding reads the file in --acme-eab-file.
func readBinding(path string) (*acme.EAB, error) {
	text, err := textfile.Read(path, 4<<10)
	if err != nil {
		return nil, err
	}
	if fields := strings.Fields(string(text)); len(fields) == 2 {
		key := strings.TrimRight(fields[1], "=")
		if _, err := base64.RawURLEncoding.DecodeString(key); err == nil {
			return &acme.EAB{KeyID: fields[0], MACKey: key}, nil
		}
	}
	return nil, errors.New(path + ": want the key ID and the HMAC key in base64url, separated by a space")
}

// names returns the distinct domains in canonical form.
func (a *acmeFlags) names() (all []string) {
	for _, s := range a.domains {
		if name, err := autotls.ParseDomain(s); err == nil && !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	return all
}

// config returns the part of the configuration that the flags determine, after checking its files.
func (a *acmeFlags) config() (autotls.Config, error) {
	cfg := autotls.Config{Domains: a.names(), Data: a.data, Directory: a.directory, Email: a.email,
		Staging: a.staging, Profile: a.profile, CheckEvery: renewalCheckInterval}
	if a.binding != "" {
		var err error
		if cfg.Binding, err = readBinding(a.binding); err != nil {
			return cfg, fmt.Errorf("--acme-eab-file: %w", err)
		}
	}
	if err := writable(a.data); err != nil { // a certificate that cannot be stored would still count towards the rate limit
		return cfg, fmt.Errorf("--acme-data: %w", err)
	}
	if a.ca == "" {
		return cfg, nil
	}
	pem, err := textfile.Read(a.ca, 1<<20)
	if cfg.Roots = x509.NewCertPool(); err == nil && !cfg.Roots.AppendCertsFromPEM(pem) {
		err = errors.New(a.ca + " has no PEM certificate")
	}
	if err != nil {
		return cfg, fmt.Errorf("--acme-ca: %w", err)
	}
	return cfg, nil
}

// writable creates a private directory if necessary, and checks that files can be created in it.
func writable(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	f, err := os.CreateTemp(dir, ".check")
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), os.Remove(f.Name()))
}
