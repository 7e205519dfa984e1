package flags

import (
	"net"
	"regexp"
	"slices"
	"strings"
)

// hidden replaces text that may be a secret.
const hidden = "***"

var (
	urlScheme = regexp.MustCompile(`^[a-z][a-z0-9+.-]*$`)
	urlHost   = regexp.MustCompile(`^([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(:[0-9]{1,5})?$`)
	urlPath   = regexp.MustCompile(`^([0-9]{0,3}|\.well-known/[A-Za-z0-9._/-]+)$`)
	urlValue  = regexp.MustCompile(`^[A-Za-z0-9._-]*$`)

	// openParameters are the URL query parameters that never hold a secret.
	openParameters = []string{"master_name", "cluster", "prefix", "allow_eviction", "assume_durable", "wait_replicas", "take_over"}
)

// MaskURL replaces with *** every part of a URL that could hold a secret. It keeps the scheme, the hosts, a database
// number or a path below /.well-known/, and a few known parameters. The URL may be malformed, or a bare IP address.
func MaskURL(raw string) string {
	if host, _, err := net.SplitHostPort(raw); net.ParseIP(raw) != nil || err == nil && net.ParseIP(host) != nil && urlHost.MatchString(raw) {
		return raw
	}
	scheme, rest, ok := strings.Cut(raw, "://")
	if !ok || !urlScheme.MatchString(scheme) {
		return hidden
	}
	rest, query, asks := strings.Cut(rest, "?")
	hosts, path, deeper := strings.Cut(rest, "/")
	if strings.Contains(path+query, "@") { // everything before it may be a password that contains / or ?
		return scheme + "://" + hidden
	}
	shown := scheme + "://"
	if at := strings.LastIndexByte(hosts, '@'); at >= 0 {
		shown, hosts = shown+hidden+"@", hosts[at+1:]
	}
	for host := range strings.SplitSeq(hosts, ",") {
		if !urlHost.MatchString(host) {
			return shown + hidden
		}
	}
	shown += hosts
	switch {
	case deeper && urlPath.MatchString(path):
		shown += "/" + path
	case deeper:
		shown += "/" + hidden
	}
	if asks {
		shown += "?" + maskQuery(query)
	}
	return shown
}

func maskQuery(query string) string {
	shown := []string{}
	for one := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(one, "=")
		if !slices.Contains(openParameters, name) || !urlValue.MatchString(value) {
			one = hidden
		}
		shown = append(shown, one)
	}
	return strings.Join(shown, "&")
}
