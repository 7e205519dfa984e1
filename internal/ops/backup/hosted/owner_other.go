//go:build !unix

package hosted

import "io/fs"

// isOwn trusts the directory, because each user has a temporary directory of her own here.
func isOwn(fs.FileInfo) bool { return true }
