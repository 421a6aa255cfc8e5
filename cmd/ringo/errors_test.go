package main

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/node/health"
	"ringo/node/log"
	"ringo/nucleus"
)

func TestRecordErrors(t *testing.T) {
	const uncorrected = 1 << 61
	severity := func(e nucleus.HardwareError) (s health.Severity) {
		var record health.HardwareErrors
		recordErrors(&record, slices.Repeat([]nucleus.HardwareError{e}, 20))
		for _, p := range record.Problems() {
			s = p.Severity
		}
		return s
	}
	require.Equal(t, health.Warning, severity(nucleus.HardwareError{}))
	require.Equal(t, health.Critical, severity(nucleus.HardwareError{Status: uncorrected}))
	require.Equal(t, health.Warning, severity(nucleus.HardwareError{Status: uncorrected, Old: true}))
	require.Empty(t, severity(nucleus.HardwareError{Old: true}))
	require.Empty(t, severity(nucleus.HardwareError{Platform: 3}), "an NMI without a reason")
}

// TestLogErrors: memory that fails all the time does not fill the log, and hides nothing.
func TestLogErrors(t *testing.T) {
	l := &log.Log{}
	var all []nucleus.HardwareError
	for i := range uint32(100) {
		all = append(all, nucleus.HardwareError{Bank: i})
	}
	lost := nucleus.HardwareError{Platform: 1}
	corrected := logErrors(l, append(all, lost, nucleus.HardwareError{Bank: 100, Old: true}), 0)
	require.Equal(t, 100, corrected)
	entries := l.Since(0)
	require.Len(t, entries, correctedLines+2)
	require.Equal(t, log.LevelError, entries[correctedLines].Level)
	require.Equal(t, 103, logErrors(l, all[:3], corrected))
	require.Len(t, l.Since(0), correctedLines+2)
}
