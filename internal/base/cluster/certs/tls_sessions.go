package certs

import (
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"time"
)

// sessionDay is how long one key encrypts session tickets. Clients can resume a session until the end of the next day.
const sessionDay = 24 * time.Hour

// ShareSessions lets clients resume their TLS session at any listener with the same secrets, so that a reconnect needs
// no signature and no certificate. The first secret encrypts, and all decrypt. Call it again when the secrets change,
// and at least once a day, because each day has its own keys. TLS 1.2 sessions cannot be resumed; see sealSession.
func ShareSessions(c *tls.Config, secrets [][]byte, now time.Time) error {
	var keys [][32]byte
	for _, day := range []time.Time{now, now.Add(-sessionDay), now.Add(sessionDay)} {
		for _, s := range secrets {
			k, err := hkdf.Key(sha256.New, s, nil, fmt.Sprintf("limpet v1 tls session %d", day.Unix()/int64(sessionDay.Seconds())), 32)
			if err != nil {
				return fmt.Errorf("derive TLS session key: %w", err)
			}
			keys = append(keys, [32]byte(k))
		}
	}
	if len(keys) > 0 {
		c.SetSessionTicketKeys(keys)
	}
	return nil
}
