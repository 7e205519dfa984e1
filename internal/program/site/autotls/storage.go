package autotls

import (
	"context"
	"io/fs"
	"path"

	"github.com/caddyserver/certmagic"
)

// storage keeps the account and the certificates in files.
type storage struct{ *certmagic.FileStorage }

// List hides the accounts. Without an email address, CertMagic would take that of the newest account. If it is still
// being saved for another domain, or a crash has interrupted that, CertMagic uses its directory's name, "default".
func (s storage) List(ctx context.Context, prefix string, recursive bool) ([]string, error) {
	if path.Base(prefix) == "users" {
		return nil, fs.ErrNotExist
	}
	return s.FileStorage.List(ctx, prefix, recursive)
}
