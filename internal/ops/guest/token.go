package guest

import (
	"crypto/hmac"
	"strconv"
	"strings"
)

// Token is the content of a guest token. Once a game has accounts, the text is SECRET.USER.CHECKED.SIGNATURE, which
// clients of all releases store like SECRET.SIGNATURE. Package signin explains the fields.
type Token struct {
	Secret  string // "" if the token is malformed
	User    string // ID(Secret), unless this is the session of a player who has signed in
	Checked uint64 // a revision of the access rules at which the token was valid; 0 unless it is signed
	Signed  bool   // by this cluster; otherwise User is only a claim
	NoLogin bool   // the session's user had removed her last login at Checked
	Aside   Aside
	Settled bool // the page need not offer the players in Aside, because they are empty or the player has declined them
}

// NewToken returns the token of a new guest.
func NewToken() Token {
	secret := NewSecret()
	return Token{Secret: secret, User: ID(secret)}
}

// IsSession reports whether the token names another user than its secret's own guest.
func (t Token) IsSession() bool { return t.User != ID(t.Secret) }

// Key identifies the token's secret, and does not reveal it.
func (t Token) Key() string { return KeyOf(ID(t.Secret)) }

// KeyOf returns the key of a guest's own secret.
func KeyOf(id string) string { return strings.TrimPrefix(id, idPrefix) }

// Parse returns the content of a token.
func (k *Keys) Parse(token string) Token {
	secret := Secret(token)
	if secret == "" {
		return Token{}
	}
	t := Token{Secret: secret, User: ID(secret), Signed: k.Signed(token)}
	if parts := strings.Split(token, "."); len(parts) == 4 && IsID(parts[1]) {
		t.User = parts[1]
		checked, aside, _ := strings.Cut(parts[2], asideSeparator)
		t.Aside = parseAside(aside)
		if t.Signed {
			checked, t.NoLogin = strings.CutSuffix(checked, noLoginSuffix)
			checked, t.Settled = strings.CutSuffix(checked, settledSuffix)
			t.Checked, _ = strconv.ParseUint(checked, 10, 64) // Format has written it
		}
	}
	return t
}

// Format returns the signed text of a token.
func (k *Keys) Format(t Token) string {
	if t.Checked == 0 && !t.IsSession() && t.Aside.Len() == 0 {
		return k.Sign(t.Secret)
	}
	return k.all[0].token(t.text())
}

const (
	noLoginSuffix = "g"
	settledSuffix = "s"
)

// text returns the token up to its signature. The optional fields extend CHECKED, because Parse recognizes a session by its four parts.
func (t Token) text() string {
	text := t.Secret + "." + t.User + "." + strconv.FormatUint(t.Checked, 10)
	if t.Settled && t.Aside.Len() > 0 {
		text += settledSuffix
	}
	if t.NoLogin {
		text += noLoginSuffix
	}
	for _, player := range t.Aside[:t.Aside.Len()] {
		text += asideSeparator + player
	}
	return text
}

// Signed reports whether one of the keys has signed a token.
func (k *Keys) Signed(token string) bool {
	end := strings.LastIndexByte(token, '.')
	if end < 0 || Secret(token) == "" {
		return false
	}
	for _, one := range k.all {
		if hmac.Equal([]byte(one.token(token[:end])), []byte(token)) {
			return true
		}
	}
	return false
}
