package cases

import (
	"testing"

	"github.com/stretchr/testify/require"

	qt "ringo/qemu-tests"
)

// TestNMI presses the NMI button of a machine whose log is read, and which goes on.
func TestNMI(t *testing.T) {
	m := prepared(t, qt.Case{SMP: 2, Image: "ringo-test", Append: "ringo test=errors rounds=1000000"})
	q, out := powerOn(t, m, "stdio")
	require.NotEmpty(t, out.until("test image: 2 CPUs"))
	for range 2 {
		out.all = nil
		_, err := q.Ask("nmi")
		require.NoError(t, err)
		require.NotEmpty(t, out.until("log: NMI without a reason at port 61H"))
	}
}

// TestMachineCheckWithoutSMT raises machine checks on all processors, of which one thread of
// each core is not used. One that has not turned them on would reset the machine.
func TestMachineCheckWithoutSMT(t *testing.T) {
	const begin, log = "test image: 2 CPUs", "log: uncorrected hardware error: CPU 0, bank 1"
	m := prepared(t, qt.Case{
		SMP: 4, CPU: "Skylake-Client-v4", Args: []string{"-smp", "4,cores=2,threads=2"},
		Image: "ringo-test", Append: "ringo smt=off test=errors rounds=1000000",
	})
	q, out := powerOn(t, m, "stdio")
	require.NotEmpty(t, out.until(begin))
	for range 2 {
		out.all = nil
		_, err := q.Ask("mce -b 0 1 0xbd000000000000c0 5 0x12345000 0x8c") // memory that nobody has used
		require.NoError(t, err)
		require.Equal(t, log, out.until(log, begin))
	}
}
