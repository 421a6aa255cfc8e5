package linuxio

import (
	"errors"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// IdleTime is how long the kernel had nothing to do, in nanoseconds. In QEMU, where
// the benchmark runs, these are ticks.
func IdleTime() (ns uint64, err error) {
	text, err := os.ReadFile("/proc/timer_list")
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		switch strings.TrimSpace(name) {
		case ".idle_sleeptime", ".iowait_sleeptime":
			n, _ := strconv.ParseUint(strings.TrimSuffix(strings.TrimSpace(value), " nsecs"), 10, 64)
			ns += n
		}
	}
	return ns, err
}

// BusyTime returns the time since boot for which the CPU was not idle. The
// machine must have only one CPU.
func BusyTime() (ns uint64, err error) {
	var now unix.Timespec
	idle, err := IdleTime()
	err = errors.Join(err, unix.ClockGettime(unix.CLOCK_MONOTONIC, &now))
	return uint64(now.Nano()) - idle, err
}
