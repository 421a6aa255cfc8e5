package linuxio

import (
	"os"
	"strconv"
	"strings"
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
