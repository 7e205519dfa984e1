package admin

import (
	"crypto/sha256"
	"fmt"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// How many idempotency keys of notices a gateway remembers, and for how long.
const (
	maxNoticeKeys = 16_384
	noticeKeyTTL  = 15 * time.Minute
)

// noticeKeys remembers the notices that a gateway has sent, by their idempotency keys.
type noticeKeys struct {
	mu   sync.Mutex
	sent recent.Map[string, sentNotice] // guarded by mu
}

type sentNotice struct {
	sum   [sha256.Size]byte
	at    time.Time
	heard int
}

func newNoticeKeys() *noticeKeys {
	return &noticeKeys{sent: recent.NewMap[string, sentNotice](maxNoticeKeys)}
}

// once calls send unless the key is known, and returns the result of the first call.
func (k *noticeKeys) once(key string, n api.Notice, send func() (heard int)) (heard int, err error) {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", n))
	k.mu.Lock()
	defer k.mu.Unlock()
	first, known := k.sent.Get(key)
	if !known || time.Since(first.at) > noticeKeyTTL {
		first = sentNotice{sum: sum, at: time.Now(), heard: send()}
		k.sent.Put(key, first)
	}
	if first.sum != sum {
		return 0, reason.Refuse(reason.NoticeKeyUsed)
	}
	return first.heard, nil
}
