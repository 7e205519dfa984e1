package s3

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"strings"

	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// Scheme begins the URL of a bucket.
const Scheme = "s3://"

// Config says where a bucket is, and how to sign in.
type Config struct {
	bucket, path         string
	endpoint             *url.URL
	region               string // "" to ask the service
	style                string // of addresses: a key of styles
	keyID, secret, token string
}

// Parse reads s3://[KEY_ID:SECRET@]BUCKET[/PATH][?endpoint=URL&region=NAME&style=path|host]. What the URL lacks comes from
// the variables of Amazon's tools, and from nowhere else: no file is read, and no service is asked for credentials. Errors
// do not quote the URL.
func Parse(raw string, getenv func(string) string) (Config, error) {
	var c Config
	rest := strings.TrimPrefix(raw, Scheme)
	if at := strings.LastIndexByte(rest, '@'); at >= 0 { // secrets often contain a slash, which url.Parse takes for the path
		id, secret, _ := strings.Cut(rest[:at], ":")
		c.keyID, c.secret, rest = unescape(id), unescape(secret), rest[at+1:]
	} else {
		c.keyID, c.secret, c.token = getenv("AWS_ACCESS_KEY_ID"), getenv("AWS_SECRET_ACCESS_KEY"), getenv("AWS_SESSION_TOKEN")
	}
	u, err := url.Parse(Scheme + rest)
	if err != nil || !namesBucket(u) {
		return c, errors.New("want s3://BUCKET/PATH, with ?endpoint=URL for a service other than Amazon's")
	}
	c.bucket, c.path = u.Host, strings.Trim(u.Path, "/")
	if c.path != "" && (c.path == "." || !fs.ValidPath(c.path)) {
		return c, errors.New(`the path in the bucket must not have the elements "", "." or ".."`)
	}
	if err := c.setOptions(u.RawQuery, getenv); err != nil {
		return c, err
	}
	if c.keyID == "" || c.secret == "" {
		return c, errors.New("the bucket needs credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY (sudo passes them on " +
			"only with --preserve-env=AWS_ACCESS_KEY_ID,AWS_SECRET_ACCESS_KEY), or write s3://KEY_ID:SECRET@BUCKET")
	}
	return c, nil
}

func (c *Config) setOptions(rawQuery string, getenv func(string) string) error {
	query, err := url.ParseQuery(rawQuery)
	if err != nil {
		return errors.New("invalid options after ?")
	}
	endpoint := cmp.Or(getenv("AWS_ENDPOINT_URL_S3"), getenv("AWS_ENDPOINT_URL"), "s3.amazonaws.com")
	c.region = cmp.Or(getenv("AWS_REGION"), getenv("AWS_DEFAULT_REGION"))
	options := map[string]*string{"endpoint": &endpoint, "region": &c.region, "style": &c.style, "token": &c.token}
	for name := range query {
		if options[name] == nil {
			return fmt.Errorf("unknown option %q: want endpoint, region, style or token", name)
		}
		*options[name] = query.Get(name)
	}
	if _, ok := styles[c.style]; !ok {
		return errors.New("style must be path or host")
	}
	if !strings.Contains(endpoint, "://") {
		endpoint = "https://" + endpoint
	}
	invalid := errors.New("the endpoint must be like https://HOST[:PORT], without the bucket's name")
	u, err := url.Parse(endpoint)
	if err != nil || u.Host == "" || strings.Trim(u.Path, "/") != "" {
		return invalid
	}
	if u.Scheme != "https" && u.Scheme != "http" {
		return invalid
	}
	c.endpoint = &url.URL{Scheme: u.Scheme, Host: u.Host}
	return nil
}

func (c Config) isSecure() bool { return c.endpoint.Scheme == "https" }

// IsTemporary reports whether the credentials have a session token, and so will expire.
func (c Config) IsTemporary() bool { return c.token != "" }

// unescape decodes percent signs, unless they are not valid escapes.
func unescape(s string) string {
	if decoded, err := url.PathUnescape(s); err == nil {
		return decoded
	}
	return s
}

// URL returns a URL, with the credentials, that Parse reads as c whatever the variables are.
func (c Config) URL() string {
	query := url.Values{"endpoint": {c.endpoint.String()}, "region": {c.region}}
	if c.style != "" {
		query.Set("style", c.style)
	}
	if c.token != "" {
		query.Set("token", c.token)
	}
	path := strings.ReplaceAll((&url.URL{Path: "/" + c.path}).EscapedPath(), "@", "%40")
	return Scheme + url.UserPassword(c.keyID, c.secret).String() + "@" + c.bucket + path + "?" + query.Encode()
}

// namesBucket reports whether the host of u is a bucket, and not a server's address.
func namesBucket(u *url.URL) bool {
	return u.Port() == "" && u.Fragment == "" && s3utils.CheckValidBucketName(u.Host) == nil
}
