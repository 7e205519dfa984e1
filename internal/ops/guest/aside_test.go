package guest

import (
	"regexp"
	"strings"
	"testing"
)

func TestTheLongestTokenFitsReleasedClientsAndNodes(t *testing.T) {
	keys := NewKeys([][]byte{[]byte("key")})
	want := Token{Secret: NewSecret(), User: NewToken().User, Checked: 1<<64 - 1, Signed: true, NoLogin: true}
	for range maxAside {
		want.Aside, _ = want.Aside.With(NewToken())
	}
	text := keys.Format(want)
	if !regexp.MustCompile(`^[0-9a-f]{32}\.[!-~]{1,200}$`).MatchString(text) || strings.Count(text, ".") != 3 || keys.Parse(text) != want {
		t.Errorf("%s is read as %v, want %v", text, keys.Parse(text), want)
	}
	if _, fits := want.Aside.With(NewToken()); fits {
		t.Error("a player was dropped for another")
	}
	if got := WithoutAside(text); got != want.Secret {
		t.Errorf("another device would get %s", got)
	}
}
