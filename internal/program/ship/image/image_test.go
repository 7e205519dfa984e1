package image

import (
	"crypto/x509"
	"io"
	"strings"
	"testing"
)

// The tests of cmd/limpet/internal/build look at an image's files, and those of release/image validate its format with
// another implementation.

func TestAuthoritiesAreCertificates(t *testing.T) {
	if text := authorities(); !x509.NewCertPool().AppendCertsFromPEM([]byte(text)) || strings.Count(text, "BEGIN") < 50 {
		t.Error("too few certificates")
	}
}

func TestWriteReportsMissingTimeZones(t *testing.T) {
	if err := (Image{GOROOT: t.TempDir()}).Write(io.Discard); err == nil || !strings.Contains(err.Error(), "time zone") {
		t.Errorf("error: %v", err)
	}
}
