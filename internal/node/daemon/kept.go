package daemon

import (
	"encoding/json"
	"fmt"
	"sync"

	"github.com/rs/zerolog"
)

// maxKept limits each value. The inheritance is an environment variable, and Linux allows 128 KiB for one.
const maxKept = 40 << 10

// keptValues are the measurements that a process passes to its successor. Unlike the state of its parts, they may be lost.
type keptValues struct {
	log       zerolog.Logger
	inherited map[string]json.RawMessage
	values    sync.Map // of func() any, by name
}

// Keep passes a small value through a handover, as JSON. It decodes the predecessor's value of that name, if there is one,
// into was. A handover calls now, on another goroutine, for the successor's.
func (c *Cluster) Keep(name string, was any, now func() any) {
	c.kept.values.Store(name, now)
	if raw, ok := c.kept.inherited[name]; ok {
		if err := json.Unmarshal(raw, was); err != nil {
			c.kept.log.Warn().Err(err).Msgf("cannot read the %s of the previous process", name)
		}
	}
}

func (k *keptValues) encode() map[string]json.RawMessage {
	all := map[string]json.RawMessage{}
	for name, now := range k.values.Range {
		raw, err := json.Marshal(now.(func() any)())
		if err == nil && len(raw) > maxKept {
			err = fmt.Errorf("%d bytes exceed the limit of %d", len(raw), maxKept)
		}
		if err != nil {
			k.log.Warn().Err(err).Msgf("the next process starts without the %s", name)
			continue
		}
		all[name.(string)] = raw
	}
	return all
}
