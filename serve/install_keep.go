package serve

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
)

// keeper makes install keep the settings that it is not given.
type keeper struct {
	installed installedSettings // zero before the first install
	imported  *imported         // replaces those that the machines of a cluster share; nil without --settings-file
	kept      variables         // what remains of both after --unset
}

func newKeeper(game string, warnings io.Writer) (*keeper, error) {
	v := service{name: game}
	installed, err := v.readSettings(v.installed(), os.ReadFile)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) { // without root, this is a dry run at most
		_, err = fmt.Fprintf(warnings, "no installed settings are kept: %v\n", err)
	}
	return &keeper{installed: installed}, err
}

// register adds --unset. setDefaults reads it, because it must act before the other settings are parsed.
func (k *keeper) register(f *flags.Set) {
	f.List(new([]string), "unset", "NAME", "return an installed setting, such as domain or LIMPET_MAX_ROOMS, to its default", func(name string) error {
		for _, stray := range flags.StrayVariables([]string{variableOf(name) + "="}) {
			if k.installed.variables[stray.Name] == "" {
				return fmt.Errorf("there is no setting %q", name)
			}
		}
		return nil
	})
}

// variableOf returns the variable that an operator means by a flag's or a variable's name.
func variableOf(name string) string {
	if name == strings.ToUpper(name) {
		return name
	}
	return flags.EnvName(strings.TrimLeft(name, "-"))
}

// setDefaults makes the installed settings the defaults, by setting the variables that are empty. It must precede
// settings.inherit, whose settings are older.
func (k *keeper) setDefaults(s *settings, args []string) (err error) {
	kept, hostArgs := variables{}, k.installed.hostArgs
	maps.Copy(kept, k.installed.variables)
	if k.imported != nil {
		maps.DeleteFunc(kept, func(name, _ string) bool { return isShared(name) })
		maps.Copy(kept, k.imported.variables)
		hostArgs = k.imported.hostArgs
	}
	for _, name := range strings.FieldsFunc(strings.Join(valuesOf(args, "unset"), ","), func(r rune) bool { return r == ',' || r == ' ' }) {
		delete(kept, variableOf(name))
		err = errors.Join(err, os.Setenv(variableOf(name), ""))
	}
	if valueOf(args, "join", kept.get("join")) == "" {
		kept.remove("name", "advertise")
	} else {
		kept.remove(onlyOfServe...)
	}
	if ip := kept.get("advertise"); ip != "" && !isOwnAddress(ip) {
		kept.remove("advertise")
	}
	for name, value := range kept {
		if strings.HasPrefix(name, "LIMPET_") && flags.Trim(os.Getenv(name)) == "" {
			err = errors.Join(err, os.Setenv(name, value))
		}
	}
	k.kept, s.hostArgs = kept, hostArgs
	return err
}

// valuesOf returns the values that a flag has in arguments that have not been parsed, the last first.
func valuesOf(args []string, flag string) (values []string) {
	if end := slices.Index(args, "--"); end >= 0 {
		args = args[:end]
	}
	for i, prefix := findValue(args, flag); i >= 0; i, prefix = findValue(args[:i], flag) {
		values = append(values, flags.Trim(args[i][len(prefix):]))
	}
	return values
}

// valueOf returns a setting from arguments that have not been parsed, or else from the environment, or else def.
func valueOf(args []string, flag, def string) string {
	if values := valuesOf(args, flag); len(values) > 0 {
		return values[0]
	}
	return cmp.Or(variable(flag), def)
}

func isOwnAddress(ip string) bool {
	conn, err := net.ListenPacket("udp", net.JoinHostPort(ip, "0"))
	return err == nil && conn.Close() == nil
}

// keepOthers adds the variables that an operator has written into the files, and that are not Limpet's.
func (k *keeper) keepOthers(v *service) {
	for _, name := range slices.Sorted(maps.Keys(k.kept)) {
		if strings.HasPrefix(name, "LIMPET_") {
			continue
		}
		entry := name + "=" + k.kept[name]
		v.settings = append(v.settings, entry)
		for i := range v.nodes {
			v.nodes[i].settings = append(v.nodes[i].settings, entry)
		}
	}
}

// has reports whether a setting is installed with this value, here or on the machine whose settings are imported.
func (k *keeper) has(flag, value string) bool {
	return k.installed.has(flag, value) || (k.imported != nil && k.imported.has(flag, value))
}

func (s installedSettings) has(flag, value string) bool {
	return s.get(flag) == value || slices.Contains(valuesOf(s.hostArgs, flag), value)
}

// describe prints what an operator should know before v is installed.
func (k *keeper) describe(v service, s *settings, say lines) error {
	err := k.showChanges(v, say)
	if k.has("backup-to", s.given("backup-to")) && ignoresCredentials(s.backupTo) {
		say("backup-to keeps its saved credentials: to use those in the AWS_ variables, give --backup-to again")
	}
	for _, text := range v.notes {
		say(text)
	}
	for _, text := range s.doubts {
		say("warning: " + text)
	}
	return err
}

// ignoresCredentials reports whether the environment has another secret than a bucket's URL.
func ignoresCredentials(to offsite.Destination) bool {
	u, err := url.Parse(string(to))
	if err != nil {
		return false
	}
	saved, isBucket := u.User.Password()
	offered := flags.Trim(os.Getenv("AWS_SECRET_ACCESS_KEY"))
	return isBucket && offered != "" && offered != saved
}

// showChanges prints how the settings of v differ from the installed ones.
func (k *keeper) showChanges(v service, say lines) error {
	planned, err := v.plannedSettings()
	if err != nil || (k.installed.variables == nil && k.imported == nil) {
		return err
	}
	before, after := k.installed.labeled(), planned.labeled()
	both := maps.Clone(before)
	maps.Copy(both, after)
	var kept []string
	for _, label := range slices.Sorted(maps.Keys(both)) {
		switch old, now := before[label], after[label]; {
		case old == now:
			kept = append(kept, label)
		case old == "":
			say.printf("adds %s: %s", label, masked(label, now))
		case now == "":
			say.printf("removes %s: %s", label, masked(label, old))
		default:
			say.printf("changes %s: %s -> %s", label, masked(label, old), masked(label, now))
		}
	}
	if len(kept) > 0 {
		say.printf("keeps %s (--unset NAME removes a setting)", strings.Join(kept, ", "))
	}
	return nil
}

// hostArgsLabel stands for the game's own arguments, which may be secret.
const hostArgsLabel = "the arguments after --"

// labeled returns the settings by the names that operators use.
func (s installedSettings) labeled() map[string]string {
	all := map[string]string{}
	for name, value := range s.variables {
		if setting, ok := strings.CutPrefix(name, "LIMPET_"); ok && flags.StrayVariables([]string{name + "="}) == nil {
			name = strings.ToLower(strings.ReplaceAll(setting, "_", "-"))
		}
		all[name] = value
	}
	if len(s.hostArgs) > 0 {
		all[hostArgsLabel] = fmt.Sprintf("%q", s.hostArgs)
	}
	return all
}

// masked returns a value without what may be secret.
func masked(label, value string) string {
	switch isTheGames := label == hostArgsLabel || label != strings.ToLower(label); {
	case isTheGames, label == "cluster-key", label == "ops-tokens":
		return "***"
	case label == "backup-to":
		return maskBucket(value)
	case label == "redis", strings.Contains(value, "://") && label != "origins":
		return flags.MaskURL(value)
	}
	return value
}

var bucketSecrets = regexp.MustCompile(`(s3://[^:@\s]*:)[^@\s]*(@)|(&token=)[^&"\s]*`)

// maskBucket hides the secret and the token of a destination in a text.
func maskBucket(text string) string { return bucketSecrets.ReplaceAllString(text, "$1$3***$2") }
