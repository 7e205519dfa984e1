package directory

import (
	"testing"

	"github.com/limpet-games/limpet/internal/leaktest"
)

func TestMain(m *testing.M) { leaktest.Main(m) }
