package main

import (
	"log"
	"math/rand/v2"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/test/support/simdisk"
)

// The README's counter gets a simulated disk under the directory $SIMULATED_DISK. After SIGUSR1, the power fails during one
// of the next writes or syncs. The process then puts what the disk has kept into a directory with the suffix ".cut", and dies.
func init() {
	dir := os.Getenv("SIMULATED_DISK")
	if dir == "" {
		return
	}
	disk, err := simdisk.Mount(dir, rand.Uint64())
	if err != nil {
		log.Fatal(err)
	}
	disk.Inject(simdisk.Fault{SyncTime: 150 * time.Millisecond}) // so that a state which did not wait for its sync would overtake it
	cut := make(chan os.Signal, 1)
	signal.Notify(cut, syscall.SIGUSR1)
	go func() {
		<-cut
		<-disk.PowerOffDuring(1 + rand.IntN(10))
		if _, err := disk.Image(dir + ".cut"); err != nil {
			log.Fatal(err)
		}
		os.Exit(0)
	}()
}
