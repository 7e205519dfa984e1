package gatewayd

import (
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/flags"
)

// offered provides this gateway's settings for the backups of its cluster.
type offered struct {
	*settings

	mu    sync.Mutex
	files map[string][]byte // like the gateway, it keeps what it has read if a file goes away
}

func (o *offered) get(withSecrets bool) daemon.GatewaySettings {
	// --listen comes first, because it also says that there is a gateway.
	s := daemon.GatewaySettings{Variables: append([]string{flags.EnvName("listen") + "=" + o.listen}, o.given...)}
	if withSecrets {
		s.Files, s.Certificates = o.readFiles(), readCertificates(o.tls.acme.data)
		return s
	}
	s.Variables = slices.DeleteFunc(s.Variables, func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return name == flags.EnvName("alert-url") || name == flags.EnvName("heartbeat-url")
	})
	return s
}

func (o *offered) readFiles() map[string][]byte {
	paths := []string{o.tls.cert, o.tls.key, o.tls.acme.ca, o.tls.acme.binding, o.ops.TokenFile}
	for _, key := range o.auth.keys {
		_, file, _ := strings.Cut(key, ":")
		paths = append(paths, file)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, file := range paths {
		if data, err := os.ReadFile(file); err == nil {
			o.files[file] = data
		}
	}
	return maps.Clone(o.files)
}

// readCertificates returns the readable files of --acme-data. A restored gateway obtains again what is missing.
func readCertificates(dir string) map[string][]byte {
	if dir == "" {
		return nil
	}
	all, root := map[string][]byte{}, os.DirFS(dir)
	_ = fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error { // it returns only this function's errors
		if err != nil || !entry.Type().IsRegular() || path.Ext(name) == ".lock" {
			return nil
		}
		if data, err := fs.ReadFile(root, name); err == nil {
			all[name] = data
		}
		return nil
	})
	return all
}
