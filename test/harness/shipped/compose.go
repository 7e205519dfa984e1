package shipped

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

type service struct {
	Entrypoint  string
	Command     []string
	Environment map[string]any
	Secrets     []string
	Volumes     []string
	CapAdd      []string `json:"cap_add"`
}

// Compose returns the containers of a Compose file. Each is at the address that its name has.
func Compose(file string, addr func(name string) string, made Made) (all []Process, err error) {
	docs, err := Documents[struct{ Services map[string]service }](file)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(docs[0].Services)) {
		s := docs[0].Services[name]
		p := Process{Name: name, Addr: addr(name), Argv: s.Command, Env: map[string]string{}, Files: map[string]string{},
			LowPorts: slices.Contains(s.CapAdd, "NET_BIND_SERVICE")}
		if s.Entrypoint != "" {
			p.Argv = append([]string{s.Entrypoint}, s.Command...)
		}
		for k, v := range s.Environment {
			p.Env[k] = fmt.Sprint(v)
		}
		for _, secret := range s.Secrets {
			p.Files["/run/secrets/"+secret] = made[secret]
		}
		for _, v := range s.Volumes {
			if from, to, _ := strings.Cut(v, ":"); from == "./keys" {
				p.Files[path.Join(to, "cluster.key")] = made["cluster.key"]
			}
		}
		all = append(all, p)
	}
	return all, nil
}
