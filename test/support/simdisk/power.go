package simdisk

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
)

// PowerOff cuts the power for good: all further writes and syncs fail.
func (d *Disk) PowerOff() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.IsOff() {
		close(d.off)
	}
}

// PowerOffDuring cuts the power during the nth write or sync from now, counting from 1. The channel is closed then.
func (d *Disk) PowerOffDuring(n int) <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fuse = n
	return d.off
}

// IsOff reports whether the power has failed.
func (d *Disk) IsOff() bool {
	select {
	case <-d.off:
		return true
	default:
		return false
	}
}

// survivesLocked counts a write or a sync, and reports whether the power outlasts it.
func (d *Disk) survivesLocked() bool {
	if d.fuse == 1 && !d.IsOff() {
		close(d.off)
	}
	d.fuse = max(0, d.fuse-1)
	return !d.IsOff()
}

// Image creates dir, with files as a power loss at this moment could leave them. Each call picks another outcome. It returns
// the number of writes that were dropped or torn.
func (d *Disk) Image(dir string) (lost int, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return 0, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(d.files)) {
		data, n := d.files[name].afterPowerLoss(d.rand)
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			return 0, err
		}
		lost += n
	}
	return lost, nil
}
