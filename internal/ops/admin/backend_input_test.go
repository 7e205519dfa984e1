package admin

import (
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf16"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/test/support/wait"
)

func TestEncodingsOfRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startPlayed(t, "host-1", directory.RoleHost, tokenFile(t, "a secret of the whole cluster, long enough"), &fakeTables{}, nil)
		const ban = `{"user": "Zoë", "for": 60}`
		wide, err := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune("\ufeff"+ban)))
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range []string{"/api/v1/bans", "/v1/ban"} {
			n.post(t, path, "\ufeff"+ban, `"user":"Zoë"`)
			n.post(t, path, string(wide), `"user":"Zoë"`)
			n.post(t, path, strings.Replace(ban, "ë", "\xeb", 1), "not UTF-8")
			n.post(t, path, strings.Replace(ban, "ë", `\ud83d`, 1), "unpaired surrogate")
		}
		const tickets = "/api/v1/rooms/chat/a/tickets"
		n.post(t, tickets, "{\"user\": \"Zo\xeb\"}", "400")
		n.post(t, tickets, `{"user": "ann", "seat": "\udc00"}`, "400")
		n.post(t, tickets, `{"user": "\ud83d\ude00", "data": "\ud83d", "valid_for": null}`, "201")
		n.post(t, tickets, `{"user": "ann", "valid_for": "600"}`, `want an integer`)
		for _, request := range []string{"DELETE /bans/Zo%EB", "DELETE /rooms/chat/a?reason=%EB", "GET /rooms?label=a=100%",
			"GET /rooms?kind=chat;limit=1", "GET /rooms?kind=chat&kind=arena"} {
			method, target, _ := strings.Cut(request, " ")
			if status, answer := n.request(t, method, backendPrefix+target, ""); status != http.StatusBadRequest {
				t.Errorf("%s: %d %s", request, status, answer)
			}
		}
	})
}

// postWithKey posts to the API for backends, and returns the status and the answer.
func (n *node) postWithKey(t *testing.T, path, key, body string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+n.ops+backendPrefix+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Idempotency-Key", key)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	answer, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(resp.StatusCode, " ", string(answer))
}

func TestNoticeWithAKeyIsSentOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		secret := tokenFile(t, "a secret of the whole cluster, long enough")
		at := newPlayers("ann", "bob")
		host := startPlayed(t, "host-1", directory.RoleHost, secret, &fakeTables{}, nil)
		gateway := startPlayed(t, "gateway-1", directory.RoleGateway, secret, nil, at, host.Members.Addr())
		wait.For(t, "the host sees the gateway", func() error {
			if n := len(host.Members.View().Nodes); n != 2 {
				return fmt.Errorf("it sees %d nodes", n)
			}
			return nil
		})
		send := func(to *played, key, text, answer, heard string) {
			t.Helper()
			got := to.postWithKey(t, "/notices", key, `{"text": "`+text+`"}`)
			if told := at.heard(); !strings.Contains(got, answer) || told != heard {
				t.Errorf("%q with key %q: %s, and players heard %q; want %s and %q", text, key, got, told, answer, heard)
			}
		}
		const sent = `201 {"heard":2}`
		send(host, "a", "soon", sent, "soon")
		send(gateway, "a", "soon", sent, "")
		send(host, "a", "now", `400 {`, "")
		send(host, "b", "soon", sent, "soon")
		send(host, "", "soon", sent, "soon")
		send(host, "", "soon", sent, "soon")
		time.Sleep(noticeKeyTTL + time.Second)
		send(gateway, "a", "now", sent, "now")
	})
}
