package serve

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
)

// The files of a service are the only record of its settings, and an operator may have edited them. This file reverses
// service.files.

// variables are the values of environment variables, by name.
type variables map[string]string

func (e variables) get(flag string) string { return e[flags.EnvName(flag)] }
func (e variables) set(flag, value string) { e[flags.EnvName(flag)] = value }

func (e variables) remove(names ...string) {
	for _, flag := range names {
		delete(e, flags.EnvName(flag))
	}
}

// installedSettings are the settings with which install would write a service's files.
type installedSettings struct {
	variables // none is empty
	hostArgs  []string
}

var (
	quotedWord  = regexp.MustCompile(`"[^"]*"`)
	copyCommand = regexp.MustCompile(`(?m)^ExecStartPre=-\+install .* ("[^"]*") (\S+)$`)
	hostCommand = regexp.MustCompile(`(?m)^ExecStart=\S+ (?:serve --|roomd) .*$`)
)

// readSettings returns the settings of the given units of a service.
func (v service) readSettings(units []string, read func(path string) ([]byte, error)) (s installedSettings, err error) {
	byRole, unitTexts := map[string]variables{}, ""
	for role, unit := range map[string]string{"": v.unit(), hostRole: v.nodeUnit(hostRole), gatewayRole: v.nodeUnit(gatewayRole)} {
		if !slices.Contains(units, unit) {
			continue
		}
		unitText, unitErr := read(filepath.Join(unitDir, unit))
		text, err := read(v.settingsFile(role))
		if err := errors.Join(unitErr, err); err != nil {
			return s, err
		}
		byRole[role], unitTexts = parseVariables(string(text)), unitTexts+string(unitText)
	}
	s.variables = byRole[""]
	if s.variables == nil && len(byRole) > 0 {
		s.variables = settingsOfNodes(byRole[hostRole], byRole[gatewayRole])
	}
	for _, m := range copyCommand.FindAllStringSubmatch(unitTexts, -1) {
		if original := unquote(m[1]); !absent(original) { // otherwise the copy stays in use
			s.replacePath(m[2], original)
		}
	}
	for _, word := range quotedWord.FindAllString(hostCommand.FindString(unitTexts), -1) {
		s.hostArgs = append(s.hostArgs, unquote(word))
	}
	maps.DeleteFunc(s.variables, func(_, value string) bool { return value == "" })
	return s, nil
}

// plannedSettings returns what readSettings will return once v is installed.
func (v service) plannedSettings() (installedSettings, error) {
	return v.readSettings(v.units(), func(path string) ([]byte, error) {
		for _, f := range v.files() {
			if f.path == path {
				return []byte(f.text), nil
			}
		}
		return nil, fmt.Errorf("install does not write %s", path)
	})
}

// replacePath replaces a path wherever it ends a value, or an element of a list.
func (e variables) replacePath(old, path string) {
	for name, value := range e {
		e[name] = strings.TrimSuffix(strings.ReplaceAll(value+",", old+",", path+","), ",")
	}
}

// unquote reverses quote.
func unquote(word string) string {
	text, err := strconv.Unquote(word)
	if err != nil { // it was edited by hand
		text = strings.Trim(word, `"`)
	}
	return strings.NewReplacer("%%", "%", "$$", "$").Replace(text)
}

var (
	assignment    = regexp.MustCompile(`(?m)^[ \t]*(\w+)[ \t]*=[ \t]*(?:"((?s:[^"\\]|\\.)*)"|'([^']*)'|((?s:[^\\\n]|\\.)*))`)
	escapedQuoted = regexp.MustCompile("\\\\(?:\n|([\"\\\\$`]))")
	escapedBare   = regexp.MustCompile(`\\(?:\n|(.))`)
)

// parseVariables reads an environment file of systemd, whose values are in double quotes, in single quotes or bare.
func parseVariables(text string) variables {
	all := variables{}
	for _, m := range assignment.FindAllStringSubmatch(text, -1) {
		all[m[1]] = escapedQuoted.ReplaceAllString(m[2], "$1") + m[3] + escapedBare.ReplaceAllString(strings.TrimSpace(m[4]), "$1")
	}
	return all
}

// settingsOfNodes reverses membership.plan. One of its arguments may be nil.
func settingsOfNodes(host, gateway variables) variables {
	all := variables{}
	maps.Copy(all, host)
	maps.Copy(all, gateway)
	data := datadir.Dir(strings.TrimSuffix(all.get("ops-token-file"), "/"+datadir.OpsTokens))
	all.set("data", string(data))
	all.set("advertise", flags.HostOnly(all.get("gossip")))
	all.set("name", cmp.Or(host.get("name"), strings.TrimSuffix(gateway.get("name"), daemon.GatewayName(""))))
	all.remove("gossip", "link", "ops-token-file", "undo-dir", "cluster-key-file", "backup-key", "copy-every") // 0.13.0 has set the last
	if host != nil && gateway != nil && host.get("memory") != gateway.get("memory") {                          // each has its share
		all.remove("memory")
	}
	defaults := map[string]string{
		"history-dir": data.Path(datadir.History), "acme-data": data.Path(datadir.Certificates),
		"ops": defaultOps, "backup-dir": data.Path(backupMirror),
	}
	switch hasKeys := all.get("auth-keys")+all.get("auth-jwks") != ""; { // see guestDefaults
	case all.get("no-guests") == "true" && !hasKeys:
		defaults["guests"], defaults["auth-tickets"] = "false", "true"
	case all.get("no-guests") == "true":
		defaults["guests"] = "false"
	case !hasKeys && all.get("auth-tickets") != "true":
		defaults["guests"] = "true"
	}
	if gateway == nil {
		defaults["ops"] = defaultHostOps
	}
	if all.get("domain") != "" || all.get("tls-cert") != "" {
		defaults["listen"] = ":443"
	}
	for flag, value := range defaults {
		if all.get(flag) == value {
			all.remove(flag)
		}
	}
	return all
}
