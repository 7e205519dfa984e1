package directory

import "context"

// Coroner is the previous name of FailureDetector.
//
// Deprecated: use FailureDetector.
type Coroner = FailureDetector

// CoronerConfig is the previous name of FailureDetectorConfig.
//
// Deprecated: use FailureDetectorConfig.
type CoronerConfig = FailureDetectorConfig

// NewCoroner returns a FailureDetector.
//
// Deprecated: use NewFailureDetector.
func NewCoroner(cfg CoronerConfig) *Coroner { return NewFailureDetector(cfg) }

// Certify is the previous name of ConfirmGone.
//
// Deprecated: use ConfirmGone.
func (d *FailureDetector) Certify(ctx context.Context, id NodeID) bool { return d.ConfirmGone(ctx, id) }

// Bury is the previous name of Remove.
//
// Deprecated: use Remove.
func (m *Members) Bury(id NodeID) { m.Remove(id) }

// Buried is the previous name of Removed.
//
// Deprecated: use Removed.
func (m *Members) Buried(id NodeID) bool { return m.Removed(id) }

// OnBury is the previous name of OnRemove.
//
// Deprecated: use OnRemove.
func (m *Members) OnBury(f func(NodeID)) { m.OnRemove(f) }
