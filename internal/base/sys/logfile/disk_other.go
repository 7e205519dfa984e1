//go:build !linux

package logfile

import "os"

const syncFlag = os.O_SYNC

func bypassCache(*os.File) (unit int64) { return 0 }

// presence returns a function that reports whether a file exists.
func presence(path string) func() bool {
	return func() bool {
		_, err := os.Lstat(path)
		return err == nil
	}
}
