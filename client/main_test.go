package client

import (
	"testing"

	"github.com/limpet-games/limpet/test/support/leaktest"
)

func TestMain(m *testing.M) { leaktest.Main(m) }
