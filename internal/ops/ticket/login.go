package ticket

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/ops/guest"
	"github.com/limpet-games/limpet/wire"
)

// maxLoginData leaves room in the claims for the user name, and for what a gateway adds.
const maxLoginData = peer.MaxClaims / 2

// SignLogin returns a login token: a ticket that is valid for all rooms, for a user whom the game has signed in. Gateways
// reject it after it expires. data is JSON for the claim "data", or nil. Its errors are of type *wire.Error.
func SignLogin(cluster string, keys [][]byte, user string, expires time.Time, data json.RawMessage) (string, error) {
	switch {
	case user == "" || len(user) > wire.MaxUserLen || !utf8.ValidString(user) || strings.ContainsFunc(user, unicode.IsControl):
		return "", wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("user: want 1 to %d bytes of UTF-8, without control characters", wire.MaxUserLen))
	case guest.Reserved(user):
		return "", wire.Refuse(wire.CodeBadRequest, "user: the name has the form of a guest ID or an address hash")
	case len(data) > maxLoginData:
		return "", wire.Refuse(wire.CodeTooBig, fmt.Sprintf("data of %d bytes: want at most %d", len(data), maxLoginData))
	}
	return Sign(cluster, keys, Claims{User: user, Expires: expires.Unix(), Data: data})
}
