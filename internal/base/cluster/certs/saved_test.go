package certs

import (
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Certificates and keys are read however they were saved, or the error names why not.
func TestFilesAsPeopleSaveThem(t *testing.T) {
	dir := t.TempDir()
	cert, key := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	ca, err := NewAuthority("test", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	if err := ca.IssueServer([]string{"localhost"}, time.Now(), time.Hour, cert, key); err != nil {
		t.Fatal(err)
	}
	utf16 := func(s string) string {
		out := "\xff\xfe"
		for _, r := range s {
			out += string(r) + "\x00"
		}
		return out
	}
	as := func(save func(string) string) error {
		var paths []string
		for _, path := range []string{cert, key} {
			raw, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			paths = append(paths, path+".saved")
			if err := os.WriteFile(path+".saved", []byte(save(string(raw))), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		_, err := readPair(paths[0], paths[1])
		if err == nil {
			_, err = readCerts(paths[0])
		}
		return err
	}
	for name, save := range map[string]func(string) string{
		"mark":    func(s string) string { return "\ufeff" + s },
		"UTF-16":  utf16,
		"Windows": func(s string) string { return strings.ReplaceAll(s, "\n", "\r\n") },
		"old Mac": func(s string) string { return strings.ReplaceAll(s, "\n", "\r") },
		"NUL":     func(s string) string { return s + "\x00" },
	} {
		if err := as(save); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	der := func(s string) string {
		block, _ := pem.Decode([]byte(s))
		return string(block.Bytes)
	}
	for want, save := range map[string]func(string) string{"in DER": der, "is empty": func(string) string { return "" }} {
		if err := as(save); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
