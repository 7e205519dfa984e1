package redisstore

import (
	"fmt"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot"
)

// call is one run of a script on one room or lease, with an optional blob that must be set before it.
type call struct {
	script  *redis.Script
	keys    []string
	args    []any
	blobKey string
	blob    []byte
	set     *redis.StatusCmd // the command that set the blob
	cmd     *redis.Cmd
}

// newCall returns a call of a script whose first arguments are a claim's epoch and nonce.
func newCall(sc *redis.Script, keys []string, c snapshot.Claim, args ...any) *call {
	return &call{script: sc, keys: keys, args: append([]any{uint64(c.Epoch), uint64(c.Nonce)}, args...)}
}

// addData adds a checkpoint to a call's arguments. A large checkpoint is first set under its own key, and the script
// receives that key instead.
func (s *Store) addData(c *call, of snapshot.Claim, seq uint64, data []byte) {
	if len(data) <= inlineLimit {
		c.args = append(c.args, data)
		return
	}
	c.blobKey, c.blob = s.blobKey(of, seq), data
	c.keys = append(c.keys, c.blobKey)
	c.args = append(c.args, "", c.blobKey)
}

// maxArgs is the maximum number of script arguments. ElastiCache Serverless rejects commands with more than 3,999.
const maxArgs = 3000

// pack joins the arguments into one if there are too many. The script must start with packed.lua.
func (c *call) pack() {
	if len(c.args) <= maxArgs {
		return
	}
	var packed []byte
	for _, arg := range c.args {
		data, ok := arg.([]byte)
		if !ok {
			data = fmt.Append(nil, arg)
		}
		packed = append(fmt.Appendf(packed, "%d:", len(data)), data...)
	}
	c.args = []any{packed}
}

// unknownScript reports whether the node does not have the script yet.
func (c *call) unknownScript() bool {
	err := c.cmd.Err()
	return err != nil && strings.HasPrefix(err.Error(), "NOSCRIPT")
}

// failure returns the call's error. If the script did not find its blob, that is the error from setting the blob.
func (c *call) failure() error {
	if err := c.cmd.Err(); err != nil || c.set == nil {
		return err
	}
	if word := c.first(); word == "NOBLOB" || word == int64(noBlob) {
		return c.set.Err()
	}
	return nil
}

// first returns the status at the start of the reply, as a word or a number.
func (c *call) first() any {
	word := c.cmd.Val()
	if list, ok := word.([]any); ok && len(list) > 0 {
		word = list[0]
	}
	return word
}

// confirms reports whether the call makes data durable, and so must wait for replicas.
func (c *call) confirms() bool {
	switch c.script {
	case saveScript, appendScript, handOffScript, closeScript, noteScript, addReceiptsScript, remindScript, changeTableScript,
		deleteCopyScript:
		return true
	}
	return false
}

// succeeded reports whether the reply is OK.
func (c *call) succeeded() bool {
	word := c.first()
	return c.cmd.Err() == nil && (word == "OK" || word == int64(1))
}

const (
	noBlob = 4
	moving = 5
)

// numbered maps the numeric statuses of scripts to words.
var numbered = [...]string{1: "OK", 2: "MISSING", 3: "FENCED", noBlob: "NOBLOB", moving: "APART"}

// word returns the reply of a script that returns only a status.
func (c *call) word() (string, error) {
	if n, ok := c.cmd.Val().(int64); ok && c.cmd.Err() == nil && n > 0 && int(n) < len(numbered) {
		return numbered[n], nil
	}
	return c.cmd.Text()
}
