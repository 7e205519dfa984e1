package redisstore

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"unicode"

	"github.com/redis/go-redis/v9"
)

// Settings are the URL parameters that configure the store rather than the connection.
type Settings struct {
	Prefix        string
	AllowEviction bool
	WaitReplicas  int
	AssumeDurable bool
	TakeOver      string
}

// ParseURL parses a URL of the form
//
//	redis[s]://[[USER][:PASSWORD]@]HOST[:PORT][,HOST[:PORT]...][/DB][?NAME=VALUE&...]
//
// Use rediss for TLS. A single host is a standalone server. With master_name=NAME, the hosts are the Sentinels that
// monitor NAME (default port 26379), and sentinel_username and sentinel_password authenticate to them. With
// cluster=true, the hosts are any nodes of a Cluster, and DB must be 0. The other parameters are prefix=TEXT, which
// prefixes all keys, allow_eviction=true, assume_durable=true, wait_replicas=N and take_over=ID. White space around
// the URL and around each host is ignored.
//
// Errors never quote the URL, because any part of a malformed URL may belong to a password.
func ParseURL(raw string) (*redis.UniversalOptions, Settings, error) {
	o, set, err := parseURL(strings.TrimSpace(raw))
	switch {
	case err != nil && misread(raw):
		return nil, Settings{}, errors.New("redis URL: user or password contains a reserved character: " + encode)
	case err != nil:
		return nil, Settings{}, fmt.Errorf("redis URL: %w", err)
	}
	return o, set, nil
}

// encode explains how to percent-encode a password.
const encode = "write / as %2F, # as %23, ? as %3F, @ as %40 and % as %25"

// misread reports whether the password seems to contain an unencoded / or ?.
func misread(raw string) bool {
	_, rest, _ := strings.Cut(raw, "://")
	i := strings.IndexAny(rest, "/?")
	return i >= 0 && strings.Contains(rest[i:], "@")
}

func parseURL(raw string) (*redis.UniversalOptions, Settings, error) {
	scheme, rest, ok := strings.Cut(raw, "://")
	if !ok || scheme != "redis" && scheme != "rediss" {
		return nil, Settings{}, errors.New("want redis://HOST:PORT or rediss://HOST:PORT")
	}
	rest, query, _ := strings.Cut(rest, "?")
	hosts, db, _ := strings.Cut(rest, "/")
	o := &redis.UniversalOptions{}
	if at := strings.LastIndexByte(hosts, '@'); at >= 0 {
		if err := userinfo(o, hosts[:at]); err != nil {
			return nil, Settings{}, err
		}
		hosts = hosts[at+1:]
	}
	set, err := parameters(o, query)
	if err != nil {
		return nil, Settings{}, err
	}
	if err := addresses(o, hosts); err != nil {
		return nil, Settings{}, err
	}
	if err := database(o, db); err != nil {
		return nil, Settings{}, err
	}
	if scheme == "rediss" {
		o.TLSConfig = &tls.Config{MinVersion: tls.VersionTLS12}
		if host, _, err := net.SplitHostPort(o.Addrs[0]); err == nil && len(o.Addrs) == 1 && o.MasterName == "" {
			o.TLSConfig.ServerName = host
		}
	}
	return o, set, nil
}

func userinfo(o *redis.UniversalOptions, s string) error {
	user, password, _ := strings.Cut(s, ":")
	var err1, err2 error
	o.Username, err1 = url.PathUnescape(user)
	o.Password, err2 = url.PathUnescape(password)
	if err1 != nil || err2 != nil {
		return errors.New("user or password is not percent-encoded: " + encode)
	}
	return nil
}

func addresses(o *redis.UniversalOptions, hosts string) error {
	port := "6379"
	if o.MasterName != "" {
		port = "26379"
	}
	for host := range strings.SplitSeq(hosts, ",") {
		addr, err := address(strings.TrimSpace(host), port)
		if err != nil {
			return err
		}
		o.Addrs = append(o.Addrs, addr)
	}
	if len(o.Addrs) > 1 && o.MasterName == "" && !o.IsClusterMode {
		return errors.New("several hosts: add cluster=true, or master_name=NAME for Sentinels")
	}
	return nil
}

// address adds the default port, if needed, to a host name, an IPv4 address or a bracketed IPv6 address.
func address(host, port string) (string, error) {
	bracketed := strings.HasPrefix(host, "[")
	if !bracketed && !strings.Contains(host, ":") || bracketed && strings.HasSuffix(host, "]") {
		host += ":" + port
	}
	name, port, err := net.SplitHostPort(host)
	if err != nil || name == "" || strings.ContainsFunc(name, unicode.IsSpace) {
		return "", errors.New("want HOST or HOST:PORT after redis://, preceded by :PASSWORD@ if there is a password")
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return "", errors.New("want a port from 1 to 65535, and an @ between password and host")
	}
	return net.JoinHostPort(name, port), nil
}

func database(o *redis.UniversalOptions, db string) error {
	if db == "" {
		return nil
	}
	n, err := strconv.ParseUint(db, 10, 16)
	if err != nil {
		return errors.New("want a database number after the host and /")
	}
	if o.IsClusterMode && n != 0 {
		return fmt.Errorf("database %d: a Cluster has only database 0", n)
	}
	o.DB = int(n)
	return nil
}

func parameters(o *redis.UniversalOptions, query string) (Settings, error) {
	values, err := url.ParseQuery(query)
	if err != nil {
		return Settings{}, errors.New("parameters are not correctly percent-encoded")
	}
	var set Settings
	for name, all := range values {
		v := all[len(all)-1]
		var err error
		switch name {
		case "master_name":
			o.MasterName = v
		case "sentinel_username":
			o.SentinelUsername = v
		case "sentinel_password":
			o.SentinelPassword = v
		case "prefix":
			set.Prefix, err = v, checkPrefix(v)
		case "cluster":
			o.IsClusterMode, err = truth(name, v)
		case "allow_eviction":
			set.AllowEviction, err = truth(name, v)
		case "assume_durable":
			set.AssumeDurable, err = truth(name, v)
		case "take_over":
			set.TakeOver = v
		case "wait_replicas":
			set.WaitReplicas, err = replicas(name, v)
		default:
			err = errors.New("unknown parameter: want master_name, sentinel_username, sentinel_password, cluster, prefix, " +
				"allow_eviction, assume_durable, wait_replicas or take_over")
		}
		if err != nil {
			return Settings{}, err
		}
	}
	if o.IsClusterMode && o.MasterName != "" {
		return Settings{}, errors.New("cluster and master_name are mutually exclusive")
	}
	return set, nil
}

func replicas(name, v string) (int, error) {
	n, err := strconv.ParseUint(v, 10, 4)
	if err != nil {
		return 0, fmt.Errorf("%s: want a number from 0 to 15", name)
	}
	return int(n), nil
}

func truth(name, v string) (bool, error) {
	b, err := strconv.ParseBool(v)
	if err != nil {
		return false, fmt.Errorf("%s: want true or false", name)
	}
	return b, nil
}
