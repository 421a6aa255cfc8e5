package nucleus

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestWhatOutlivesARestart: each start reads what the one before has left, unless that ended
// as it should.
func TestWhatOutlivesARestart(t *testing.T) {
	leave(t, 1, e820Entry{0x10_0000, 0x7ff0_0000, 1})
	boot := func() {
		resetBoot()
		put(t, testHandoff, uint64(handoffMagic))
		readHandoff(testHandoff)
		kept.now, kept.last = 0, 0
		beginKept()
	}
	defer func() { kept.now, kept.last = 0, 0 }()
	boot()
	require.EqualValues(t, 0x4000_0000, bootInfo.kept.from)
	eachFree(func(from, to phys) { require.False(t, from < bootInfo.kept.to && bootInfo.kept.from < to) })
	_, _, ok := LastStart()
	require.False(t, ok, "there was none")
	KeepLog("one\n")
	KeepLog("two\n")
	for _, c := range "it broke\r\n" {
		keepReport(byte(c))
	}
	boot()
	report, log, ok := LastStart()
	require.True(t, ok)
	require.Equal(t, "it broke\n", report)
	require.Equal(t, "one\ntwo\n", log)
	line := strings.Repeat("x", 99) + "\n"
	for range 2000 {
		KeepLog(line)
	}
	KeepLog("the end")
	for range keptReport + 5 {
		keepReport('r')
	}
	boot()
	report, log, ok = LastStart()
	require.True(t, ok)
	require.Len(t, report, keptReport)
	require.Len(t, log, keptLog)
	require.True(t, strings.HasSuffix(log, line+"the end"))
	endKept()
	boot()
	_, _, ok = LastStart()
	require.False(t, ok, "it was turned off")
	keptAt(kept.now).magic++
	boot()
	_, _, ok = LastStart()
	require.False(t, ok, "what is left is older")
}

// TestKeptBelowALargeHole: servers with many devices have 1 GiB of their RAM below 4 GiB.
func TestKeptBelowALargeHole(t *testing.T) {
	leave(t, 2, e820Entry{0x10_0000, 0x3ff0_0000, 1}, e820Entry{4 << 30, 64 << 30, 1})
	readHandoff(testHandoff)
	require.EqualValues(t, 512<<20, bootInfo.kept.from)
}
