package cases

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	qt "ringo/qemu-tests"
)

// TestCrashStopsEveryCPU: after a fatal error all CPUs halt at one place, with interrupts off.
func TestCrashStopsEveryCPU(t *testing.T) {
	const cpus = 3
	q, out := powerOn(t, prepared(t, qt.Case{Image: "ringo-test", SMP: cpus, Append: "ringo panic=halt test=fault"}), "stdio")
	out.expect(t, "RINGO STOPPED: exception 14", "nucleus.serveSyscall", "halted")
	state := regexp.MustCompile(`RIP=(\w+) RFL=\w{5}[014589cd]\w\w .* SMM=0 HLT=1`)
	waitFor(t, []string{"all CPUs halted"}, func() []byte {
		said, _ := q.Ask("info registers -a")
		return []byte(said)
	}, func(said []byte, _ string) bool {
		places := map[string]int{}
		for _, m := range state.FindAllSubmatch(said, -1) {
			places[string(m[1])]++
			if places[string(m[1])] == cpus {
				return true
			}
		}
		return false
	})
}

// TestPowerButton: a press powers the machine off.
func TestPowerButton(t *testing.T) {
	for name, uefi := range map[string]bool{"BIOS": false, "UEFI": true} {
		t.Run(name, func(t *testing.T) {
			q, out := powerOn(t, prepared(t, qt.Case{UEFI: uefi, Volume: uefi, Config: "vms: []"}), "stdio")
			out.expect(t, "ringo> ", "nothing listens on the network")
			_, err := q.Ask("info status", "system_powerdown")
			require.NoError(t, err)
			out.expect(t, "the power button was pressed")
			require.Empty(t, out.until("can be switched off"))
			require.NoError(t, out.limit.Err(), "the machine has not turned itself off")
		})
	}
}
