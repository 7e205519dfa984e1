package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/netip"
	"regexp"
	"slices"

	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/access"
	"github.com/limpet-games/limpet/internal/ops/guest"
	"github.com/limpet-games/limpet/wire"
)

// A moderator neither sees nor names an address, or the hash by which one is banned. Addresses also occur in free text, and in
// what nodes of other releases send, so all her responses pass one filter, whatever their type.

// moderatorRoutes are the routes that the role moderate may use. They must be served with readRequest and jsonHandler.
var moderatorRoutes = []string{
	"GET /v1/whoami",
	"GET /v1/player", "GET /v1/user", "POST /v1/data/profiles",
	"POST /v1/kick", "POST /v1/player/kick",
	"GET /v1/bans", "POST /v1/ban", "POST /v1/unban",
}

var errAddressForbidden = errors.New("the token has the role moderate, which applies to players, not to addresses")

// checkModerator rejects a moderator's request that names an address in place of a user.
func checkModerator(ctx context.Context, request any) error {
	if !opshttp.ByModerator(ctx) {
		return nil
	}
	tree, err := jsonTree(request)
	if isAboutAddress(tree) {
		return errAddressForbidden
	}
	return err
}

// checkBanChange keeps a moderator from lifting or shortening the ban on which a user's deletion relies.
func (s *server) checkBanChange(ctx context.Context, user string) error {
	ofDeletion := func(b access.Ban) bool { return b.User == user && b.Reason == deletedReason }
	if opshttp.ByModerator(ctx) && slices.ContainsFunc(s.Access.Rules().Bans(s.Access.Now()), ofDeletion) {
		return wire.Refuse(wire.CodeBadRequest, "this ban belongs to the user's deletion, and ends by itself")
	}
	return nil
}

// jsonTree returns the JSON form of v as maps and slices.
func jsonTree(v any) (tree any, err error) {
	raw, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber() // member IDs do not fit a float64
	err = d.Decode(&tree)
	return tree, err
}

// isAboutAddress reports whether tree is an object whose user is an address or its hash.
func isAboutAddress(tree any) bool {
	object, _ := tree.(map[string]any)
	user, _ := object["user"].(string)
	_, err := netip.ParseAddr(user)
	return err == nil || guest.IsAddress(user)
}

// withoutAddresses returns the result of a request as a moderator may see it.
func withoutAddresses(response any, err error) (any, error) {
	if err != nil {
		return nil, maskedError{err}
	}
	tree, err := jsonTree(response)
	return maskTree(tree), err
}

func maskTree(tree any) any {
	switch v := tree.(type) {
	case string:
		return maskText(v)
	case []any:
		v = slices.DeleteFunc(v, isAboutAddress)
		for i := range v {
			v[i] = maskTree(v[i])
		}
		return v
	case map[string]any:
		for name, field := range v {
			switch name {
			case "address", "address_hash":
				delete(v, name)
			case "user", "similar", "name", "login", "room", "next": // she needs these for her next request, even if they resemble an address
			default:
				v[name] = maskTree(field)
			}
		}
	}
	return tree
}

const (
	ipv4Form = `\d{1,3}(\.\d{1,3}){3}`
	ipv6Form = `[[:xdigit:]:]*::([[:xdigit:]:.]*[[:xdigit:]])?|([[:xdigit:]]{1,4}:){7}[[:xdigit:]]{1,4}`
	hashForm = `address~\w+`
)

var addressForm = regexp.MustCompile(ipv4Form + "|" + ipv6Form + "|" + hashForm)

func maskText(s string) string { return addressForm.ReplaceAllLiteralString(s, "(hidden)") }

// maskedError is an error without the addresses in its text.
type maskedError struct{ error }

func (e maskedError) Error() string { return maskText(e.error.Error()) }
func (e maskedError) Unwrap() error { return e.error }
