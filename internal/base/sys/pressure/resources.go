package pressure

import (
	"bufio"
	"math"
	"os"
	"strconv"
	"strings"
)

// MachineMemory returns the machine's memory, or 0 if unknown.
func MachineMemory() int64 {
	f, err := os.Open("/proc/meminfo")
	if err != nil {
		return 0
	}
	defer f.Close()
	for lines := bufio.NewScanner(f); lines.Scan(); {
		fields := strings.Fields(lines.Text())
		if len(fields) >= 2 && fields[0] == "MemTotal:" {
			kib, err := strconv.ParseInt(fields[1], 10, 64)
			if err == nil {
				return kib << 10
			}
		}
	}
	return 0
}

// filesOpen returns the number of open file descriptors, or 0 if unknown. Since Linux 6.2 that is the size of the
// directory; older kernels require counting its entries.
func filesOpen() int64 {
	st, err := os.Stat("/proc/self/fd")
	if err != nil {
		return 0
	}
	if st.Size() > 0 {
		return st.Size()
	}
	d, err := os.Open("/proc/self/fd")
	if err != nil {
		return math.MaxInt32 // no file descriptor is left to open the directory
	}
	defer d.Close()
	names, err := d.Readdirnames(-1)
	if err != nil {
		return 0
	}
	return int64(len(names))
}
