// Added to package os/signal. WASI has no signals, so the simulated machine delivers them as bytes of a file.

package signal

import (
	"os"
	"syscall"
)

func loop() {
	fd, _ := syscall.Open("/dev/signal", syscall.O_RDONLY, 0)
	file, number := os.NewFile(uintptr(fd), "signal"), make([]byte, 1)
	for {
		if _, err := file.Read(number); err != nil {
			return
		}
		process(syscall.Signal(number[0]))
	}
}
