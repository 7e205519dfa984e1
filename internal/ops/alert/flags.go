package alert

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net/url"
	"path"
	"slices"

	"github.com/limpet-games/limpet/internal/node/flags"
)

// Flags hold the URLs. They are secrets, which no error or log line may contain.
type Flags struct {
	webhook, heartbeat *url.URL // nil if not set
}

// Register adds --alert-url and --heartbeat-url.
func (o *Flags) Register(f *flags.Set) {
	f.String(new(string), "alert-url", "", "URL", "Slack, Discord or ntfy webhook that gets a message when a problem begins or ends; or off",
		func(text string) (err error) {
			o.webhook, err = parseWebhook(text)
			return err
		})
	f.String(new(string), "heartbeat-url", "", "URL", "requested every minute while players can play, for a service that notices silence; or off",
		func(text string) (err error) {
			o.heartbeat, err = parseURL(text)
			return err
		})
}

// IsSet reports whether there is a URL.
func (o Flags) IsSet() bool { return o.webhook != nil || o.heartbeat != nil }

// canWhisper reports whether the webhook takes messages that notify nobody. Slack does not.
func (o Flags) canWhisper() bool { return o.webhook != nil && serviceOf(o.webhook) != "slack" }

// group identifies the URLs without revealing them. Nodes with other URLs have their own sender and ledger.
func (o Flags) group() string {
	sum := sha256.Sum256(fmt.Appendln(nil, o.webhook, o.heartbeat))
	return fmt.Sprintf("%x", sum[:8])
}

func parseWebhook(text string) (*url.URL, error) {
	u, err := parseURL(text)
	if u != nil && formatOf(u) == nil {
		return nil, errors.New("want #slack, #discord or #ntfy at the end of the URL, or no #")
	}
	return u, err
}

func parseURL(text string) (*url.URL, error) {
	if text == "" || text == "off" {
		return nil, nil
	}
	u, err := url.Parse(text)
	if err == nil && isWebURL(u) {
		return u, nil
	}
	return nil, fmt.Errorf("%s: want https://HOST/PATH, or off", flags.MaskURL(text))
}

// isWebURL reports whether an HTTP client can request u.
func isWebURL(u *url.URL) bool {
	isHTTP := u.Scheme == "https" || u.Scheme == "http"
	return isHTTP && u.Hostname() != ""
}

// SuitsOnlyMessages reports whether a URL is that of a chat, which would not notice that heartbeats stop.
func SuitsOnlyMessages(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (discordPath.MatchString(u.Path) || slices.Contains([]string{"hooks.slack.com", "ntfy.sh"}, u.Hostname()))
}

// SuitsOnlyHeartbeats reports whether a URL is that of a service that would take an alert for a sign of health.
func SuitsOnlyHeartbeats(text string) bool {
	u, err := url.Parse(text)
	return err == nil && u.Hostname() == "hc-ping.com" && path.Base(u.Path) != "fail"
}
