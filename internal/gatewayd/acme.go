package gatewayd

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/mail"
	"net/url"
	"os"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/site/autotls"
	"github.com/limpet-games/limpet/internal/sys/textfile"
)

// renewalCheckInterval is a variable for tests, whose certificates last seconds.
var renewalCheckInterval = time.Minute

// acmeFlags configures automatic certificates.
type acmeFlags struct {
	domains                    []string
	data, email, directory, ca string
}

func (a *acmeFlags) register(f *flags.Set) {
	f.List(&a.domains, "domain", "NAME", "obtain and renew certificates for these names with ACME, accepting the certificate "+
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
	f.String(&a.directory, "acme-directory", autotls.LetsEncrypt, "URL", "ACME directory of the certificate authority", func(s string) error {
		if u, err := url.Parse(s); err != nil || u.Scheme != "https" || u.Host == "" {
			return fmt.Errorf("%s: want https://HOST/PATH", flags.MaskURL(s))
		}
		return nil
	})
	f.String(&a.ca, "acme-ca", "", "FILE", "PEM CA certificates that verify --acme-directory, instead of the system's")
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
	cfg := autotls.Config{Domains: a.names(), Data: a.data, Directory: a.directory, Email: a.email, CheckEvery: renewalCheckInterval}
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
