package directory

import (
	"testing"

	"github.com/limpet-games/limpet/test/support/leaktest"
)

// longForm makes tests that only compute take their full size. TestLongForms sets it.
var longForm bool

func TestMain(m *testing.M) { leaktest.Main(m) }
