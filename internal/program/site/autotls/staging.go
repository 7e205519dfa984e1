package autotls

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3/acme"
)

// Let's Encrypt allows five failed validations per name and hour, and an attempt can cost two. CertMagic therefore
// retries at the staging server until it succeeds there, but every new process would begin at the real one. A file
// tells the next process that its first attempt is a retry.

const rejectionCountsFor = time.Hour

func (m *Manager) rejectionFile(domain string) string {
	return filepath.Join(m.cfg.Data, "rejected-"+certmagic.StorageKeys.Safe(domain))
}

// firstAttempt returns CertMagic's count of earlier attempts if that is 0, and otherwise nil.
func firstAttempt(ctx context.Context) *int {
	if attempts, _ := ctx.Value(certmagic.AttemptsCtxKey).(*int); attempts != nil && *attempts == 0 {
		return attempts
	}
	return nil
}

// noteRejection records that the authority has rejected a first attempt.
func (m *Manager) noteRejection(ctx context.Context, domain string, err error) {
	if _, rejected := errors.AsType[acme.Problem](err); rejected && firstAttempt(ctx) != nil {
		if err := os.WriteFile(m.rejectionFile(domain), []byte("\n"), 0o600); err != nil {
			m.cfg.Log.Warn().Err(err).Msg("cannot record a failed validation: restarts may reach the certificate authority's rate limit")
		}
	}
}

// spareLimit turns a first attempt into a retry if the authority has recently rejected the domain.
func (m *Manager) spareLimit(ctx context.Context, domain string) {
	info, err := os.Stat(m.rejectionFile(domain))
	if attempts := firstAttempt(ctx); attempts != nil && err == nil && time.Since(info.ModTime()) < rejectionCountsFor && m.issuer.TestCA != "" {
		*attempts = 1
	}
}
