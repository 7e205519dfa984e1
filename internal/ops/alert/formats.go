package alert

import (
	"encoding/json"
	"mime"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"github.com/limpet-games/limpet/internal/base/sys/version"
)

// A format returns the body with which a service is sent a message, and completes the request's URL and header.
type format func(message, *url.URL, http.Header) ([]byte, error)

var (
	discordPath = regexp.MustCompile(`^/api(/v\d+)?/webhooks/[^/]+/[^/]+`)
	slackPath   = regexp.MustCompile(`^/services/[^/]+/[^/]+/[^/]+`)
)

// formatOf returns the format of a URL's service, or nil for an unknown one.
func formatOf(u *url.URL) format {
	return map[string]format{"slack": slack, "discord": discord, "ntfy": ntfy}[serviceOf(u)]
}

// serviceOf returns the service that a URL's fragment names. Without a fragment it goes by the path, which stays the same
// behind a proxy.
func serviceOf(u *url.URL) string {
	switch {
	case u.Fragment != "":
		return u.Fragment
	case discordPath.MatchString(u.Path):
		return "discord"
	case slackPath.MatchString(u.Path), u.Hostname() == "hooks.slack.com":
		return "slack"
	}
	return "ntfy"
}

type object = map[string]any

var slackEscapes = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

// slack shows the blocks. In plain text it parses neither markup nor links. It uses the text for push notifications.
func slack(m message, _ *url.URL, h http.Header) ([]byte, error) {
	h.Set("Content-Type", "application/json")
	text, links := m.splitLinks()
	text = m.from + ": " + text
	blocks := []object{{"type": "section", "text": object{"type": "plain_text", "text": text, "emoji": false}}}
	if links != "" {
		blocks = append(blocks, object{"type": "section", "text": object{"type": "mrkdwn", "text": links}})
	}
	return json.Marshal(object{
		"text": slackEscapes.Replace(text), "mrkdwn": false, "unfurl_links": false, "unfurl_media": false, "blocks": blocks,
	})
}

// discord has no plain text, so all that may come from players goes into a code block.
func discord(m message, u *url.URL, h http.Header) ([]byte, error) {
	const suppressEmbeds, suppressNotifications = 1 << 2, 1 << 12
	flags := suppressEmbeds
	if !m.urgent {
		flags |= suppressNotifications
	}
	query := u.Query()
	query.Set("wait", "true") // otherwise Discord reports success for a message that it then drops
	u.RawQuery, u.Path = query.Encode(), strings.TrimSuffix(u.Path, "/slack")
	// The URL that Discord hands out has no version, and its default version gives Retry-After in milliseconds.
	if hook, ok := strings.CutPrefix(u.Path, "/api/webhooks/"); ok {
		u.Path = "/api/v10/webhooks/" + hook
	}
	h.Set("Content-Type", "application/json")
	h.Set("User-Agent", "DiscordBot (https://github.com/limpet-games/limpet, "+version.Limpet+")") // the form that it requires
	text, links := m.splitLinks()
	headline, rest, _ := strings.Cut(text, "\n")
	return json.Marshal(object{
		"content": m.from + ": " + headline + "\n```\n" + rest + "\n```" + links, "flags": flags,
		"allowed_mentions": object{"parse": []string{}},
	})
}

// ntfy takes plain text, which suits other receivers too.
func ntfy(m message, _ *url.URL, h http.Header) ([]byte, error) {
	h.Set("Content-Type", "text/plain; charset=utf-8")
	h.Set("X-Title", mime.BEncoding.Encode("UTF-8", m.from))
	h.Set("X-Priority", "low") // without sound or vibration
	if m.urgent {
		h.Set("X-Priority", "high")
	}
	return []byte(m.text), nil
}
