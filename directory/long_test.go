//go:build e2e && !race

package directory

import "testing"

func TestLongForms(t *testing.T) {
	longForm = true
	defer func() { longForm = false }()
	t.Run("FirstTouch", TestFirstTouchGivesOneActivation)
	t.Run("PlacementBalances", TestPlacementBalances)
	t.Run("PlacementKeepsTheRules", TestPlacementKeepsTheRules)
	t.Run("RingTable", TestRingTable)
}
