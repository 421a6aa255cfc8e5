package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
)

func TestProcessorsHistoryAndOwnLoad(t *testing.T) {
	at(t, servertest.New(t), "ann")
	ok(t, "vm", "set", "other", "cpu-reservation=30", "cpu-pins=1", "--vcpus", "2", "cores-per-socket=1")
	ok(t, "vm", "start", "other")
	require.Regexp(t, `(?s)cores-per-socket +1, in 2 sockets\n.*cpu-reservation +30 %.*cpu-pins +1\n`, ok(t, "vm", "show", "other"))
	awaitOutput(t, "Ringo's own load", "node", "show")
	require.Regexp(t, `Ringo's own load +0.0% of one CPU, [1-9].*\nCPU reservations +30% of one CPU, of 160%`, ok(t, "node", "show"))
	require.Regexp(t, `^TIME .* RINGO CPU +RINGO MEMORY.*\n\d{4}-.* 0.0% +[1-9]\S* +0.0% +0B\n`, ok(t, "node", "history"))
	require.Regexp(t, `^TIME +CPU +MEMORY .* SENT\n`, ok(t, "vm", "history", "other", "--range", "year"))
	refusedWith(t, exitUsage, "expected hours, week, month or year", "node", "history", "--range", "day")
	refusedWith(t, exitUsage, "expected 1 or 2", "vm", "console", "other", "--port", "3")
	refusedWith(t, exitConflict, "has no second serial port", "vm", "console", "other", "--port", "2")
}
