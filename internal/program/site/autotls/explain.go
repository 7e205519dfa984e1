package autotls

import (
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/mholt/acmez/v3/acme"
	"github.com/rs/zerolog"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// explain returns an error that tells an operator what to do, followed by the certificate authority's own words.
func explain(domain string, err error) error {
	problem, ok := errors.AsType[acme.Problem](err)
	if !ok {
		if request, ok := errors.AsType[*url.Error](err); ok {
			return fmt.Errorf("%s: cannot reach the certificate authority: allow outbound HTTPS, and check --acme-directory (%w)", domain, request)
		}
		return fmt.Errorf("%s: %w", domain, err)
	}
	advice := "the certificate authority rejects the request"
	switch t := problem.Type; {
	case t == acme.ProblemTypeRateLimited && strings.Contains(problem.Detail, "failed authorizations"):
		advice = "too many validations have failed: check the DNS records and the firewall, and wait for the next retry"
	case t == acme.ProblemTypeExternalAccountRequired:
		advice = "the certificate authority needs an account: set --acme-eab-file"
	case t == acme.ProblemTypeRateLimited:
		advice = "the certificate authority's rate limit is reached: wait, and keep the stored certificates across restarts"
	case t == acme.ProblemTypeDNS, strings.Contains(strings.ToLower(problem.Detail), "could not resolve"):
		advice = "the name is not in DNS: add an A or AAAA record with this server's public address"
	case t == acme.ProblemTypeConnection:
		advice = "the certificate authority cannot connect: open ports 80 and 443 in the firewall, and check that the " +
			"name's A and AAAA records point to this server"
	case t == acme.ProblemTypeUnauthorized, t == acme.ProblemTypeIncorrectResponse, t == acme.ProblemTypeTLS:
		advice = "another server responds for this name: point its A and AAAA records to this server, without a proxy or CDN in front"
	case t == acme.ProblemTypeCAA:
		advice = "a CAA record in DNS forbids this certificate authority: change or remove the record"
	case t == acme.ProblemTypeInvalidContact:
		advice = "the certificate authority rejects --acme-email"
	}
	return fmt.Errorf("%s: %s (%s)", domain, advice, strings.Join(strings.Fields(problem.Detail), " "))
}

// newLogger returns a logger for CertMagic that writes at debug level. The manager reports what operators need.
func newLogger(log zerolog.Logger) *zap.Logger {
	encoder := zapcore.NewConsoleEncoder(zapcore.EncoderConfig{MessageKey: "message", SkipLineEnding: true, ConsoleSeparator: " "})
	return zap.New(zapcore.NewCore(encoder, zapcore.AddSync(debugWriter{log}), zapcore.InfoLevel))
}

type debugWriter struct{ log zerolog.Logger }

// Write implements io.Writer.
func (w debugWriter) Write(p []byte) (int, error) {
	w.log.Debug().Bytes("text", p).Msg("ACME client")
	return len(p), nil
}
