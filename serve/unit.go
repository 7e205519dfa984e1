package serve

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
)

// service is a game as a systemd service.
type service struct {
	name     string
	data     datadir.Dir
	settings []string    // NAME=VALUE
	hostArgs []string    // for serve, after "--"
	copies   [][2]string // from, to: files that the service's user may be unable to read where they are
	copied   []string    // the settings that name the copies
	certbot  bool        // certbot renews its certificate

	backupDir string      // of the remote backups, unless they go to a bucket
	backupKey []byte      // from another machine
	givenKey  remote.Key  // from --backup-key, if the data directory must get it
	inherited bool        // its settings default to those of a restored backup
	adopted   []file      // from that backup, or from another machine
	lastData  datadir.Dir // of the installed service, if there is one
	notes     []string    // for the operator

	nodes []clusterNode // if there are any, they run in place of serve
}

func (v service) user() string    { return "limpet-" + v.name }
func (v service) program() string { return "/usr/local/bin/" + v.name }
func (v service) unit() string    { return v.name + ".service" }
func (v service) config() string  { return "/etc/limpet-" + v.name }

// nodeUnit returns the unit of a cluster's node.
func (v service) nodeUnit(role string) string { return v.name + "-" + role + ".service" }

// units returns the service's units, in the order in which they start.
func (v service) units() (all []string) {
	for _, n := range v.nodes {
		all = append(all, v.nodeUnit(n.role))
	}
	if all == nil {
		return []string{v.unit()}
	}
	return all
}

// saved returns the LIMPET_ variables of an environment that a unit gets, with the last value of each.
func saved(env []string) (all []string) {
	values := map[string]string{}
	for _, entry := range env {
		if variable, value, _ := strings.Cut(entry, "="); strings.HasPrefix(variable, "LIMPET_") {
			values[variable] = value
		}
	}
	// They would turn the unit's other commands into dry runs, or force them.
	delete(values, flags.EnvName("dry-run"))
	delete(values, flags.EnvName("force"))
	delete(values, flags.EnvName("backup-key")) // the data directory has it
	delete(values, flags.EnvName("unset"))
	delete(values, flags.EnvName("print-settings"))
	delete(values, flags.EnvName("settings-file"))
	delete(values, flags.EnvName("accept"))
	delete(values, flags.EnvName("accept-build"))
	delete(values, flags.EnvName("trial")) // a restore must not pass it on
	for variable, value := range values {
		all = append(all, variable+"="+value)
	}
	slices.Sort(all)
	return all
}

// newService returns the service that runs serve with the settings, including other LIMPET_ variables.
func newService(name string, s *settings) (service, error) {
	v := service{name: name, data: datadir.System(name), hostArgs: s.hostArgs, inherited: s.inherited}
	if s.data != "" {
		abs, err := filepath.Abs(s.data)
		if err != nil || !suitsUnit(abs) {
			return v, errors.Join(fmt.Errorf("--data %q: a unit needs a path without colons, quotes and backslashes", s.data), err)
		}
		v.data = datadir.Dir(abs)
	}
	var err error
	for _, flag := range []string{"tls-cert", "tls-key", "acme-ca", "acme-eab-file"} {
		if path := s.given(flag); path != "" && err == nil {
			path, err = v.copy(path, flag)
			v.copied = append(v.copied, setting(flag, path))
		}
	}
	if keys := s.given("auth-keys"); keys != "" {
		var copied []string
		for i, key := range strings.Split(keys, ",") {
			algorithm, path, _ := strings.Cut(key, ":")
			path, copyErr := v.copy(path, fmt.Sprint("auth-key-", i+1))
			copied, err = append(copied, algorithm+":"+path), errors.Join(err, copyErr)
		}
		v.copied = append(v.copied, setting("auth-keys", strings.Join(copied, ",")))
	}
	if v.inherited {
		err = errors.Join(err, v.adoptRestored(s.restoredIn))
	}
	resolved := []string{setting("data", string(v.data))}
	if s.backupTo != "" {
		resolved = append(resolved, setting("backup-to", string(s.backupTo)))
	}
	v.copies = append(v.copies, [2]string{v.gameEnv(), v.gameEnvCopy()}) // for the backups
	if s.backupTo.IsDir() {
		v.backupDir = string(s.backupTo)
	}
	if !suitsUnit(v.backupDir) {
		return v, fmt.Errorf("--backup-to %q: a unit needs a path without colons, quotes and backslashes", v.backupDir)
	}
	v.settings = saved(slices.Concat(s.variables(), resolved, v.copied))
	if i := slices.IndexFunc(v.settings, func(s string) bool { return !utf8.ValidString(s) }); i >= 0 {
		variable, _, _ := strings.Cut(v.settings[i], "=")
		return v, fmt.Errorf("%s: systemd accepts only UTF-8", variable)
	}
	return v, err
}

func suitsUnit(path string) bool {
	return !strings.ContainsAny(path, `:"'\`) && !strings.ContainsFunc(path, unicode.IsControl)
}

// copy has the unit copy a file at each start and reload, and returns the path of the copy. Links in the path stay
// unresolved, because certbot renews a certificate by changing one.
func (v *service) copy(path, name string) (string, error) {
	path, err := filepath.Abs(path)
	if err == nil {
		_, err = os.Stat(path)
	}
	to := filepath.Join(v.config(), name)
	if path != to {
		v.copies = append(v.copies, [2]string{path, to})
	}
	v.certbot = v.certbot || strings.HasPrefix(path, "/etc/letsencrypt/")
	return to, err
}

// file is one that install writes.
type file struct {
	path string
	mode fs.FileMode
	text string
}

const (
	unitDir   = "/etc/systemd/system"
	generated = "# Written by limpet install, which replaces this file.\n"
)

func (v service) userFile() string { return "/etc/sysusers.d/" + v.user() + ".conf" }

func (v service) files() (all []file) {
	add := func(unit, text, variables string, settings []string) {
		var lines strings.Builder
		for _, entry := range settings {
			variable, value, _ := strings.Cut(entry, "=")
			lines.WriteString(variable + `="` + escapeValue.Replace(value) + "\"\n")
		}
		all = append(all, file{filepath.Join(unitDir, unit), 0o644, generated + text}, file{variables, 0o600, generated + lines.String()})
	}
	for _, n := range v.nodes {
		add(v.nodeUnit(n.role), v.nodeUnitText(n), v.settingsFile(n.role), n.settings)
	}
	if v.nodes == nil {
		add(v.unit(), v.unitText(), v.settingsFile(""), v.settings)
	}
	all = append(all, file{v.userFile(), 0o644, generated + "u " + v.user() + " - \"Limpet game server\"\n"})
	if front := v.units()[len(v.units())-1]; v.certbot {
		all = append(all, file{"/etc/letsencrypt/renewal-hooks/deploy/" + v.user(), 0o755,
			"#!/bin/sh\n" + generated + "systemctl is-active --quiet " + front + " || exit 0\nexec systemctl reload " + front + "\n"})
	}
	return all
}

// settingsFile returns the environment file of a node, or of serve if role is empty.
func (v service) settingsFile(role string) string {
	return v.config() + "/" + cmp.Or(role, "settings") + ".env"
}

// escapeValue escapes a double-quoted value of an environment file.
var escapeValue = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "$", `\$`, "`", "\\`")

// quote makes a word of a unit's command line, free of specifiers and variables.
func quote(word string) string {
	var b strings.Builder
	for _, c := range []byte(word) {
		switch {
		case c == '%' || c == '$':
			b.Write([]byte{c, c})
		case c == '"' || c == '\\' || c < ' ' || c > '~':
			fmt.Fprintf(&b, `\x%02x`, c)
		default:
			b.WriteByte(c)
		}
	}
	return `"` + b.String() + `"`
}

// hostWords returns the game's arguments, each after a space.
func (v service) hostWords() (words string) {
	for _, arg := range v.hostArgs {
		words += " " + quote(arg)
	}
	return words
}

// copyCommands returns the lines of a directive that copy the files.
func (v service) copyCommands(directive string) (lines string) {
	for _, c := range v.copies {
		// It runs as root (+). If the original is gone, the last copy stays in use (-).
		lines += fmt.Sprintf("%s=-+install -m 0640 -g %s %s %s\n", directive, v.user(), quote(c[0]), c[1])
	}
	return lines
}

// unitText returns the unit that runs serve.
func (v service) unitText() string {
	start := v.program() + " serve"
	if len(v.hostArgs) > 0 {
		start += " --" + v.hostWords()
	}
	return v.unitWith("", v.copyCommands("ExecStartPre")+"ExecStart="+start+"\n"+v.copyCommands("ExecReload")+
		"# The running build sends the new one, which may be unable to run.\n"+
		"ExecReload=env ./"+filepath.Join(currentLink, binDir, v.name)+" rollout "+v.program()+"\n")
}

// nodeUnitText returns the unit of a cluster's node. The gateway rereads its files when they change.
func (v service) nodeUnitText(n clusterNode) string {
	commands := v.copyCommands("ExecStartPre") + "ExecStart=" + v.program() + " roomd" + v.hostWords() + "\n"
	if n.role == gatewayRole {
		commands = v.copyCommands("ExecStartPre") + "ExecStart=" + v.program() + " gatewayd\n" + v.copyCommands("ExecReload")
	}
	commands += "# Without its own address, the rollout asks each node of this machine.\n" +
		"ExecReload=env -u " + flags.EnvName("ops") + " " + v.program() + " rollout --data " + quote(string(v.data)) + "\n"
	return v.unitWith(n.role, commands+"# It tells operators' commands that the node is running.\nRuntimeDirectory="+filepath.Base(n.Runtime)+"\n")
}

// unitWith returns the unit of a node, or of serve if role is empty.
func (v service) unitWith(role, commands string) string {
	data := strings.ReplaceAll(string(v.data), "%", "%%")
	writable := "StateDirectory=" + filepath.Base(data) + "\nStateDirectoryMode=0700"
	if v.data != datadir.System(v.name) {
		writable = `BindPaths="` + data + `"`
	}
	if v.backupDir != "" { // the game runs without it (-)
		writable += "\n" + `BindPaths="-` + strings.ReplaceAll(v.backupDir, "%", "%%") + `"`
	}
	return `[Unit]
Description=` + strings.TrimSpace(v.name+" "+role) + `, a Limpet game
After=network-online.target
Wants=network-online.target
StartLimitIntervalSec=0

[Service]
Type=notify
User=` + v.user() + `
EnvironmentFile=` + v.settingsFile(role) + `
# The game's own variables, as NAME=VALUE.
EnvironmentFile=-` + v.gameEnv() + `
WorkingDirectory=` + data + `
` + commands + `Restart=always
RestartSec=5s
# A rollout has this limit too, and it loads every stored room.
TimeoutStartSec=infinity
TimeoutStopSec=150s
# The process stops its children in order, and replaces one that runs out of memory.
KillMode=mixed
OOMPolicy=continue
LimitNOFILE=524288

# The data directory is the only writable one, and ports 80 and 443 are the only privilege.
` + writable + `
UMask=0077
AmbientCapabilities=CAP_NET_BIND_SERVICE
CapabilityBoundingSet=CAP_NET_BIND_SERVICE
NoNewPrivileges=yes
ProtectSystem=strict
ProtectHome=tmpfs
PrivateTmp=yes
PrivateDevices=yes
ProtectClock=yes
ProtectHostname=yes
ProtectKernelLogs=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
ProtectControlGroups=yes
ProtectProc=invisible
LockPersonality=yes
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK
SystemCallArchitectures=native
SystemCallFilter=@system-service mincore
SystemCallErrorNumber=EPERM

[Install]
WantedBy=multi-user.target
`
}
