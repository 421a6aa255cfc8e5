package nucleus

import "syscall"

// AskCPUs has every CPU serve an interrupt, and does not wait for it: StatsOf counts
// them.
func AskCPUs() { syscall.RawSyscall(callAskCPUs, 0, 0, 0) }

// AtHalt registers the writes, at most two, that stop the machine's watchdog timer. The nucleus makes
// them when it halts the machine on purpose, after a failure or when the power does not go off: then
// nobody proves any more that it works.
func AtHalt(stop ...PortWrite) {
	clear(atHalt[:])
	copy(atHalt[:], stop)
}
