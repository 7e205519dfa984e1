package keyring

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/wire"
)

// The steps of a key rotation. Each must complete on all nodes before the next starts.
const (
	StepAdd  = "add"  // accept a new secret
	StepUse  = "use"  // make a secret the active one
	StepDrop = "drop" // stop accepting a secret
)

// Step is one step of a key rotation, as sent to each node. Secret is set only for StepAdd.
type Step struct {
	Do     string `json:"do"`
	ID     string `json:"id,omitempty"`
	Secret string `json:"secret,omitempty"`
}

// Holder describes the secrets that a node accepts, by ID, the active one first.
type Holder struct {
	Node        string
	Secrets     []string
	TokensUntil map[string]time.Time // see Keyring.TokensUntil
}

// Plan returns the step that applies the action do to the secret id, or an error if some node is not ready for it.
// force allows dropping a secret whose resume tokens have not expired.
func (k *Keyring) Plan(do, id string, force bool, all []Holder) (s Step, err error) {
	if k == nil {
		return s, wire.Refuse(wire.CodeBadRequest, "the cluster has no secret: restart its nodes with --cluster-key-file")
	}
	refuse := func(n Holder, what string) (Step, error) {
		return s, wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("%s %s %s: see limpet keys", n.Node, what, s.ID))
	}
	s = Step{Do: do, ID: id}
	switch do {
	case StepAdd:
		if id != "" {
			return s, wire.Refuse(wire.CodeBadRequest, "add takes no ID: it generates a new secret")
		}
		return k.toAdd(all)
	case StepUse:
		for _, n := range all {
			if !slices.Contains(n.Secrets, id) {
				return refuse(n, "does not accept")
			}
		}
	case StepDrop:
		for _, n := range all {
			if len(n.Secrets) > 0 && n.Secrets[0] == id {
				return refuse(n, "still uses")
			}
		}
		if until := lastToken(id, all); !force && !until.IsZero() {
			return s, wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("resume tokens that %s signed are valid until %s: "+
				"drop it then, or force it now and those players cannot resume", id,
				until.Format(time.RFC3339)))
		}
	default:
		return s, wire.Refuse(wire.CodeBadRequest, "want add, use or drop")
	}
	return s, nil
}

// lastToken returns when the last token signed with a secret expires, or zero if no valid token is known.
func lastToken(id string, all []Holder) (last time.Time) {
	for _, n := range all {
		if t := n.TokensUntil[id]; t.After(last) {
			last = t
		}
	}
	return last
}

// toAdd returns the step that adds a secret. If some nodes are missing a secret that this node has, it distributes that
// one instead of generating another.
func (k *Keyring) toAdd(all []Holder) (Step, error) {
	for _, own := range k.texts() {
		id, err := secretID(own)
		if err != nil {
			return Step{}, err
		}
		if slices.ContainsFunc(all, func(n Holder) bool { return !slices.Contains(n.Secrets, id) }) {
			return Step{Do: StepAdd, ID: id, Secret: own}, nil
		}
	}
	for _, n := range all {
		if len(n.Secrets) >= maxSecrets {
			return Step{}, wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("%s has %d secrets: drop one first",
				n.Node, len(n.Secrets)))
		}
	}
	var b [32]byte
	rand.Read(b[:])
	secret := hex.EncodeToString(b[:])
	id, err := secretID(secret)
	return Step{Do: StepAdd, ID: id, Secret: secret}, err
}

// Apply executes a step on the key file and reloads it. It returns the IDs of the resulting secrets.
func (k *Keyring) Apply(s Step) ([]string, error) {
	if k == nil {
		return nil, wire.Refuse(wire.CodeBadRequest, "this process has no --cluster-key-file")
	}
	k.writing.Lock()
	defer k.writing.Unlock()
	lines, err := readLines(k.path)
	if err != nil {
		return nil, err
	}
	changed, err := changeLines(lines, s, time.Now())
	if err != nil {
		return nil, err
	}
	if !slices.Equal(lines, changed) {
		if err := writeKeyFile(k.path, []byte(strings.Join(changed, ""))); err != nil {
			return nil, fmt.Errorf("write --cluster-key-file: %w", err)
		}
	}
	k.reload()
	ids := k.IDs()
	if applied := slices.Contains(ids, s.ID) == (s.Do != StepDrop) && (s.Do != StepUse || ids[0] == s.ID); !applied {
		return nil, fmt.Errorf("the key file was written but could not be reloaded: see the log")
	}
	return ids, nil
}

// changeLines applies a step to the lines of a key file. It is idempotent.
func changeLines(lines []string, s Step, now time.Time) ([]string, error) {
	at, first, n := -1, -1, 0
	for i, l := range lines {
		secret := secretOf(l)
		if secret == "" {
			continue
		}
		id, err := secretID(secret)
		if err != nil {
			return nil, err
		}
		if n++; first < 0 {
			first = i
		}
		if id == s.ID {
			at = i
		}
	}
	lines = slices.Clone(lines)
	switch {
	case s.Do == StepAdd && at < 0:
		if id, err := secretID(s.Secret); err != nil || id != s.ID || len(s.Secret) < flags.MinSecret ||
			secretOf(s.Secret) != s.Secret || strings.ContainsAny(s.Secret, "\r\n") {
			return nil, wire.Refuse(wire.CodeBadRequest, "invalid secret")
		}
		if end := len(lines) - 1; end >= 0 && !strings.HasSuffix(lines[end], "\n") {
			lines[end] += "\n"
		}
		return append(lines, s.Secret+"\n"), nil
	case s.Do == StepUse && at < 0:
		return nil, wire.Refuse(wire.CodeBadRequest, "no such secret on this node")
	case s.Do == StepUse && at > first:
		line := strings.TrimSuffix(lines[at], "\n") + "\n"
		retired := retiredPrefix + now.UTC().Format(time.RFC3339) + "\n"
		return slices.Insert(cutSecret(lines, at), first, line, retired), nil
	case s.Do == StepDrop && at >= 0 && at == first:
		return nil, wire.Refuse(wire.CodeBadRequest, "the secret is in use on this node")
	case s.Do == StepDrop && at >= 0:
		return cutSecret(lines, at), nil
	}
	return lines, nil
}

// texts returns the secrets in the key file.
func (k *Keyring) texts() (all []string) {
	lines, _ := readLines(k.path) // an unreadable file has no secret to distribute
	for _, l := range lines {
		if secret := secretOf(l); secret != "" {
			all = append(all, secret)
		}
	}
	return all
}
