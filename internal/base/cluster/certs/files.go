package certs

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"

	"github.com/limpet-games/limpet/internal/base/sys/textfile"
)

// maxFile is the maximum size of a certificate or key file.
const maxFile = 256 << 10

func readFile(path string) ([]byte, error) {
	raw, err := textfile.Read(path, maxFile)
	switch {
	case err != nil:
		return nil, fmt.Errorf("read certificate: %w", err)
	case textfile.IsDER(raw):
		return nil, fmt.Errorf("%s is in DER, want PEM: convert it with openssl x509 -inform der, or openssl pkey for a key", path)
	}
	return raw, nil
}

func readPEM(path string) (*pem.Block, error) {
	raw, err := readFile(path)
	if err != nil {
		return nil, err
	}
	block, _ := pem.Decode(raw)
	if block == nil {
		return nil, fmt.Errorf("%s is not in PEM", path)
	}
	return block, nil
}

// readCerts reads the certificates in a file, which must contain at least one.
func readCerts(path string) (all []*x509.Certificate, err error) {
	raw, err := readFile(path)
	if err != nil {
		return nil, err
	}
	for {
		var block *pem.Block
		if block, raw = pem.Decode(raw); block == nil {
			break
		}
		if block.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", path, err)
		}
		all = append(all, c)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s contains no certificate", path)
	}
	return all, nil
}

func readPair(certFile, keyFile string) (*tls.Certificate, error) {
	cert, err := readFile(certFile)
	if err != nil {
		return nil, err
	}
	key, err := readFile(keyFile)
	if err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return nil, fmt.Errorf("certificate %s with key %s: %w", certFile, keyFile, err)
	}
	return &pair, nil
}
