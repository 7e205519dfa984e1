package host

import (
	"os"
	"testing"

	"github.com/limpet-games/limpet/snapshot"
)

func TestMain(m *testing.M) {
	// The decoder makes its channels on first use, which must not be in a test's bubble.
	data, err := snapshot.Encode(snapshot.Header{Kind: "warm"}, make([]byte, 4096))
	if err == nil {
		_, _, err = snapshot.Decode(data, "warm", 0)
	}
	if err != nil {
		panic(err)
	}
	os.Exit(m.Run())
}
