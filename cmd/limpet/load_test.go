package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/gateway/auth"
	"github.com/limpet-games/limpet/internal/base/botproto"
	"github.com/limpet-games/limpet/internal/program/cli"
)

func TestBotsHaveTokens(t *testing.T) {
	dir := t.TempDir()
	write := func(name string, text []byte) string {
		t.Helper()
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, text, 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	public, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
	if err != nil {
		t.Fatal(err)
	}
	secret := write("secret", []byte(strings.Repeat("s3cret", 6)+"\n"))
	signing := write("private", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))
	for alg, files := range map[string][2]string{
		auth.HS256: {secret, secret}, auth.ES256: {signing, write("public", pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public}))},
	} {
		flags := tokenFlags{key: alg + ":" + files[0], claims: `{"iss": "mygame", "skill": 7}`}
		tokens, err := flags.make(2, time.Minute)
		if err != nil {
			t.Fatalf("%s: %v", alg, err)
		}
		gateway, err := auth.New(auth.Config{Files: []auth.KeyFile{{Algorithm: alg, Path: files[1]}}, Issuer: "mygame", Log: zerolog.Nop()})
		if err != nil {
			t.Fatal(err)
		}
		for i, want := range []string{"bot-1", "bot-2"} {
			if who, err := gateway.Verify(t.Context(), []byte(tokens[i])); err != nil || who.User != want || !strings.Contains(string(who.Claims), `"skill":7`) {
				t.Errorf("%s: token %d is %+v, %v", alg, i, who, err)
			}
		}
	}
	listed := tokenFlags{file: write("tokens", []byte("one\r\ntwo\r\n"))}
	if tokens, err := listed.make(5, 0); err != nil || len(tokens) != 2 || tokens[1] != "two" {
		t.Errorf("listed tokens: %q, %v", tokens, err)
	}
	for _, bad := range []tokenFlags{
		{file: secret, key: "HS256:" + secret}, {claims: "{}"}, {key: "HS256:" + secret, claims: "7"}, {key: "ES256:" + secret}, {key: "none"},
		{file: write("empty", nil)},
	} {
		if _, err := bad.make(1, 0); err == nil {
			t.Errorf("%+v is taken", bad)
		}
	}
}

func TestLoadSaysWhatIsWrong(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("bots", 0o755); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args   string
		status int
		says   string
	}{
		{"--room one --per-room 5", 2, "mutually exclusive"},
		{"--room one --pool gold", 2, "filters apply only to matchmaking"},
		{"--room a/b", 2, "a/b"},
		{"--gateway http://127.0.0.1:1", 2, "want ws://HOST:PORT"},
		{"--bots ./none", 2, "no bots in ./none"},
		{"--html none/report.html", 2, "--html: open none/report.html"},
		{"", 1, "./bots: does not build"},
	} {
		if status, out, errOut := say(append([]string{"load"}, strings.Fields(c.args)...)...); status != c.status || out != "" || !strings.Contains(errOut, c.says) {
			t.Errorf("%s: status %d, %s%s", c.args, status, out, errOut)
		}
	}
}

func TestProgramsOfBots(t *testing.T) {
	for name, c := range map[string]struct{ script, says string }{
		"plays":          {`read order; echo '{"at":1}'; echo '{"at":2,"done":true}'`, ""},
		"is another":     {`echo hello`, "must call bot.Main"},
		"breaks off":     {`read order; echo '{"at":1}'; exit 3`, "exited early: exit status 3"},
		"ends too early": {`read order; echo '{"at":1}'`, "exited early"},
	} {
		file := filepath.Join(t.TempDir(), "bots")
		if err := os.WriteFile(file, []byte("#!/bin/sh\n"+c.script+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		reports := 0
		err := runBots(t.Context(), file, botproto.Order{}, io.Discard, func(botproto.Report) { reports++ })
		if (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("a program that %s: %d reports, %v", name, reports, err)
		}
	}
	ctx, stop := context.WithCancel(t.Context())
	file := filepath.Join(t.TempDir(), "bots")
	if err := os.WriteFile(file, []byte("#!/bin/sh\necho '{}'; cat >/dev/null; echo '{\"done\":true}'\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := runBots(ctx, file, botproto.Order{}, io.Discard, func(botproto.Report) { stop() }); err != nil {
		t.Errorf("an interrupt ends the bots with %v", err)
	}
}

func TestLoadFetchesTokensFromAnyDevCluster(t *testing.T) {
	dev := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, "eyJ"+r.URL.Query().Get("user")+r.URL.Query().Get("claims"))
	}))
	defer dev.Close()
	s := loadSettings{bots: "bots", tokens: tokenFlags{claims: `{"skill":7}`}}
	s.order = botproto.Order{Bots: 2, Gateways: []string{strings.Replace(dev.URL, "http", "ws", 1)}}
	if err := s.check(t.Context(), cli.Streams{}); err != nil {
		t.Fatal(err)
	}
	if got := s.order.Tokens; len(got) != 2 || !strings.HasPrefix(got[1], `eyJbot-2{"exp":`) || !strings.Contains(got[1], `"skill":7`) {
		t.Errorf("tokens %q", got)
	}
}
