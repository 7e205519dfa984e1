package actor

import "time"

// The limits that parts keep to themselves, as the tests of a whole room expect them.
const (
	expectInterval       = 200 * time.Millisecond
	maxHeld              = 1024
	maxKicked            = 1024
	maxHold              = time.Second
	resendProbe          = 0
	maxPoison            = 64
	maxSkippedCalls      = 4
	maxSpins             = 1000
	quickSamples         = 3
	rttSamples           = 5
	disconnectTimeout    = 30 * time.Second
	maxHeldResponseBytes = 16 << 20
)
