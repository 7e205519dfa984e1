package sim

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// Secrets of the simulated cluster.
const (
	clusterKey = "the simulated cluster's secret, which is no secret at all"
	opsToken   = "simulated-operator-0123456789abcdef"
	playerKey  = "the key that signs the tokens of simulated players"
)

// secretFiles are the paths at which the daemons read the secrets.
type secretFiles struct{ clusterKey, opsTokens, playerKey string }

func writeSecrets(t *testing.T) secretFiles {
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	return secretFiles{write("cluster", clusterKey), write("ops", "destroy "+opsToken), write("players", playerKey)}
}

// playerToken returns the token with which a user connects.
func playerToken(user string) []byte {
	claims := jwt.RegisteredClaims{Subject: user, ExpiresAt: jwt.NewNumericDate(time.Now().Add(24 * time.Hour))}
	token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(playerKey))
	if err != nil {
		panic(err)
	}
	return []byte(token)
}
