package keyring

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/textfile"
)

const oldSecret, newSecret = "the old secret of a cluster", "the new secret of a cluster"

func keyFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestKeysDiffer(t *testing.T) {
	a, err := Derive([]byte("a secret of some length"))
	if err != nil {
		t.Fatal(err)
	}
	b, err := Derive([]byte("a secret of some lengti"))
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	for _, k := range [][]byte{a.Gossip, a.Link, a.Token, b.Gossip, b.Link, b.Token} {
		if len(k) != 32 {
			t.Errorf("key of %d bytes", len(k))
		}
		seen[string(k)] = true
	}
	if len(seen) != 6 {
		t.Errorf("only %d of 6 keys differ", len(seen))
	}
}

// TestSecretsChangeInSteps: the file is first the old secret, then both, then the
// new one ahead, then it alone; what was signed before is taken until the end.
func TestSecretsChangeInSteps(t *testing.T) {
	path := keyFile(t, oldSecret+"\n")
	k, err := Open(path, zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	var told int
	k.OnChange(func(now []Keys) { told = len(now) })
	old := k.First()
	derived, err := Derive([]byte(newSecret))
	if err != nil {
		t.Fatal(err)
	}
	takes := func(keys [][]byte, key []byte) bool {
		return slices.ContainsFunc(keys, func(k []byte) bool { return bytes.Equal(k, key) })
	}
	for _, step := range []struct {
		file         string
		secrets      int
		first        Keys
		oldOK, newOK bool
	}{
		{oldSecret + "\n" + newSecret + "\n", 2, old, true, true},
		{"# from today on\n" + newSecret + "\n" + oldSecret, 2, derived, true, true},
		{"short\n" + newSecret, 2, derived, true, true}, // not taken: as before
		{newSecret + "\n", 1, derived, false, true},
		{"", 1, derived, false, true},
	} {
		if err := os.WriteFile(path, []byte(step.file), 0o600); err != nil {
			t.Fatal(err)
		}
		k.reload()
		if got := k.First(); !bytes.Equal(got.Token, step.first.Token) || !bytes.Equal(k.Links()[0], step.first.Link) || !bytes.Equal(k.Gossip()[0], step.first.Gossip) {
			t.Errorf("%q: the first is another", step.file)
		}
		if a, b := takes(k.Tokens(), old.Token), takes(k.Tokens(), derived.Token); a != step.oldOK || b != step.newOK || told != step.secrets {
			t.Errorf("%q: old %v, new %v, %d secrets told", step.file, a, b, told)
		}
	}
	var none *Keyring
	if none.Links() != nil || none.First().Link != nil {
		t.Error("keys without a file")
	}
	if _, err := Open(keyFile(t, strings.Repeat(oldSecret+"\n", maxSecrets+1)), zerolog.Nop()); err == nil {
		t.Error("too many secrets are taken")
	}
}

// A secret saved with a byte-order mark is the same secret: for nodes with a clean
// file, and for those of releases that count the mark in, with the same file.
func TestSecretSavedWithAMark(t *testing.T) {
	before := func(text string) Keys { // as earlier releases read a file
		k, err := Derive([]byte(strings.TrimSpace(text)))
		if err != nil {
			t.Fatal(err)
		}
		return k
	}
	read := func(text string) *Keyring {
		t.Helper()
		k, err := Open(keyFile(t, text), zerolog.Nop())
		if err != nil {
			t.Fatal(err)
		}
		return k
	}
	takes := func(k *Keyring, first Keys) bool {
		return slices.ContainsFunc(k.Gossip(), func(key []byte) bool { return bytes.Equal(key, first.Gossip) })
	}
	clean := read(oldSecret + "\n")
	if got := clean.First(); !bytes.Equal(got.Gossip, before(oldSecret).Gossip) {
		t.Error("a clean secret is another one")
	}
	utf16 := "\xff\xfe"
	for _, r := range oldSecret + "\r\n" {
		utf16 += string(r) + "\x00"
	}
	for name, text := range map[string]string{
		"mark": textfile.Mark + oldSecret + "\r\n", "UTF-16": utf16, "no line end": oldSecret, "spaces": oldSecret + "  \r\n", "mark further down": newSecret + "\n" + textfile.Mark + oldSecret,
	} {
		k := read(text)
		if !takes(k, clean.First()) || !slices.Contains(k.IDs(), clean.IDs()[0]) {
			t.Errorf("%s: does not take what a clean file says", name)
		}
		if name != "mark further down" && !takes(clean, k.First()) {
			t.Errorf("%s: a node with a clean file does not take it", name)
		}
	}
	marked := textfile.Mark + oldSecret + "\n"
	if !bytes.Equal(read(marked).First().Gossip, before(marked).Gossip) {
		t.Error("nodes of earlier releases with the same file are not spoken to")
	}
}

// Identities and signatures that are stored derive from these keys, so a file must give the same ones in every release.
func TestKeysOfSavedFilesArePinned(t *testing.T) {
	wide := func(mark, form string) string {
		for _, c := range oldSecret + "\r\n" {
			mark += fmt.Sprintf(form, c)
		}
		return mark
	}
	const clean, marked = "88acdf47 a3809f9d95c7d68b", "88acdf47 9d9d31e40b7051e7"
	for _, c := range []struct{ name, file, want string }{
		{"clean", oldSecret + "\n", clean},
		{"UTF-8 with a mark", textfile.Mark + oldSecret + "\r\n", marked},
		{"UTF-16", wide("\xff\xfe", "%c\x00"), clean},
		{"UTF-16, big end", wide("\xfe\xff", "\x00%c"), clean},
		{"random bytes that begin like UTF-16", "\xff\xfe\x91\x07\xc3\x00\x5a\xe1\x33\x8b\x7f\xd2\x19\x64\xaa\x41\xbe\x52", "6afbc389 74d638d677859452"},
	} {
		k, err := Open(keyFile(t, c.file), zerolog.Nop())
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		if got := fmt.Sprintf("%s %x", k.First().ID, k.First().Token[:8]); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}
