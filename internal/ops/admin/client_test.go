package admin

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/support/localnet"
)

// A question goes to the next node if one does not answer. An order does only if no node can have heard it.
func TestClientAsksTheNextNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hung := localnet.NewServer(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body) // else the server does not notice that the client has gone
			<-r.Context().Done()
		}))
		defer hung.Close()
		gateway := localnet.NewServer(t, jsonHandler(func(*http.Request) (any, error) { return nil, reason.Refuse(reason.AskAHost) }))
		defer gateway.Close()
		answers := func(status int, text string) string {
			s := localnet.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(status)
				_, _ = io.WriteString(w, text)
			}))
			t.Cleanup(s.Close)
			return s.URL
		}
		noToken := answers(http.StatusUnauthorized, `{"error":"wrong token"}`)
		page, failure := answers(http.StatusOK, "<html>"), answers(http.StatusBadGateway, "")
		noRoom := answers(http.StatusNotFound, `{"error":"no_room: no such host"}`)
		reworded := localnet.NewServer(t, jsonHandler(func(*http.Request) (any, error) {
			return nil, reason.With(errors.New("other words"), reason.AskAHost)
		}))
		defer reworded.Close()
		var asked atomic.Int32
		host := localnet.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			asked.Add(1)
			if r.Method == http.MethodGet && r.URL.RawQuery != "host=a+b" {
				t.Errorf("asked for %s", r.URL)
			}
			_, _ = w.Write([]byte(`{"state":"draining"}`))
		}))
		defer host.Close()
		const closed = "http://127.0.0.1:1"
		get := func(c *Client) error {
			s, err := GetDrain.Call(t.Context(), c, api.HostName{Host: "a b"})
			if err == nil && s.State != api.DrainRunning {
				t.Errorf("answered %+v", s)
			}
			return err
		}
		post := func(c *Client) error {
			_, err := CancelDrain.Call(t.Context(), c, api.HostName{Host: "a b"})
			return err
		}
		for name, c := range map[string]struct {
			call  func(*Client) error
			first string
			next  bool
		}{
			"a question, hung":      {get, hung.URL, true},
			"a question, closed":    {get, closed, true},
			"an order, hung":        {post, hung.URL, false},
			"an order, closed":      {post, closed, true},
			"an order to a gateway": {post, gateway.URL + "/", true},
			"an order, with a code": {post, reworded.URL, true},

			"a question, another token":   {get, noToken, true},
			"a question, another program": {get, page, true},
			"a question, a proxy":         {get, failure, true},
			"a question, answered":        {get, noRoom, false},
			"an order, another token":     {post, noToken, true},
			"an order, a proxy":           {post, failure, false},
		} {
			asked.Store(0)
			err := c.call(&Client{URLs: []string{c.first, host.URL}, Timeout: 200 * time.Millisecond})
			if (err == nil) != c.next || (asked.Load() == 1) != c.next {
				t.Errorf("%s: %v, the next node was asked %d times", name, err, asked.Load())
			}
		}
		if err := get(&Client{URLs: []string{closed}}); err == nil || !strings.Contains(err.Error(), "refused") {
			t.Errorf("without a node: %v", err)
		}
		if err := post(&Client{URLs: []string{gateway.URL, closed}}); err == nil || err.Error() != reason.Refuse(reason.AskAHost).Error() {
			t.Errorf("with a gateway alone: %v", err)
		}
		if err := get(&Client{}); err != ErrNoNodes {
			t.Errorf("without URLs: %v", err)
		}
	})
}
