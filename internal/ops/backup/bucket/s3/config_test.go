package s3

import (
	"reflect"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	env := map[string]string{"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "a/b+%41@", "AWS_ENDPOINT_URL": "http://127.0.0.1:1"}
	for raw, want := range map[string]string{
		"s3://games":                "games  http://127.0.0.1:1  id a/b+%41@",
		"s3://games/my game/%40eu/": "games my game/@eu http://127.0.0.1:1  id a/b+%41@",
		"s3://k:x/y+z?@games/a?endpoint=127.0.0.1:2&region=auto": "games a https://127.0.0.1:2 auto k x/y+z?",
		"s3://k:x%2Fy@games?style=host&token=t":                  "games  http://127.0.0.1:1  k x/y",
	} {
		c, err := Parse(raw, func(name string) string { return env[name] })
		if err != nil {
			t.Fatalf("%s: %v", raw, err)
		}
		if got := strings.Join([]string{c.bucket, c.path, c.endpoint.String(), c.region, c.keyID, c.secret}, " "); got != want {
			t.Errorf("%s: got %q, want %q", raw, got, want)
		}
		if again, err := Parse(c.URL(), func(string) string { return "other" }); err != nil || !reflect.DeepEqual(again, c) {
			t.Errorf("%s: read again as %+v, %v", c.URL(), again, err)
		}
	}
}

func TestParseRejectsWithoutShowingSecrets(t *testing.T) {
	const at = "endpoint=http://127.0.0.1:1"
	for _, raw := range []string{
		"s3://games?" + at, "s3://hidden@games?" + at, "s3://k:hidden@?" + at, "s3://k:hidden@127.0.0.1:1/games", "s3://k:hidden@games/../b?" + at,
		"s3://k:hidden@games?regoin=a&" + at, "s3://k:hidden@games?" + at + "/games", "s3://k:hidden@games?endpoint=ftp://127.0.0.1",
	} {
		if _, err := Parse(raw, func(string) string { return "" }); err == nil || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%s: %v", raw, err)
		}
	}
}
