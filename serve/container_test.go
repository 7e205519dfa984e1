package serve

import (
	"strings"
	"testing"
)

func TestOnlyNamedVolumesLast(t *testing.T) {
	table := `1 0 0:40 / / rw - overlay overlay rw
2 1 8:1 /var/lib/docker/volumes/mygame/_data /data rw master:1 - ext4 /dev/sda1 rw
3 2 0:41 / /data/cache rw - tmpfs tmpfs rw
4 1 8:1 /var/lib/docker/volumes/` + strings.Repeat("0f", 32) + `/_data /var/lib/limpet rw - ext4 /dev/sda1 rw
5 1 8:1 /var/lib/kubelet/pods/1/volumes/kubernetes.io~empty-dir/a /scratch rw - ext4 /dev/sda1 rw
6 1 0:42 / /my\040disk rw - tmpfs tmpfs rw
7 6 8:2 / /my\040disk rw - ext4 /dev/sda2 rw
`
	for dir, lasts := range map[string]bool{
		"/data": true, "/data/game": true, "/my disk/game": true,
		"/database": false, "/data/cache/game": false, "/var/lib/limpet/game": false, "/scratch": false,
	} {
		if got := mountOf(dir, table).temporary(); (got == "") != lasts {
			t.Errorf("%s is on %q", dir, got)
		}
	}
}
