package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"time"

	qemutests "ringo/qemu-tests"
)

// startedLine is the banner's last word on how long the start took.
var startedLine = regexp.MustCompile(`started +(\d+) ms after the boot loader`)

// start measures how long a machine with several processors takes to the banner: they are
// started one after the other.
func (l *lab) start(ctx context.Context) []Row {
	console, err := l.run(ctx, startRun())
	return []Row{startRow(console, err)}
}

// startCPUs is the machine's processors.
const startCPUs = 8

func startRow(console []byte, failure error) Row {
	name := fmt.Sprintf("entry-to-banner-%d", startCPUs)
	m := startedLine.FindSubmatch(console)
	if m == nil {
		return failed(errors.Join(fmt.Errorf("%w: no line %q", ErrSilent, startedLine), failure), name)[0]
	}
	ms, err := strconv.ParseUint(string(m[1]), 10, 64)
	if err != nil {
		return failed(err, name)[0]
	}
	return newRow(name, unitMillis, float64(ms))
}

func startRun() qemutests.Case {
	return qemutests.Case{
		Name: "bench-start", About: "the start of a machine with several processors", SMP: startCPUs, Timeout: time.Minute,
		Script: qemutests.Expect(fmt.Sprintf(", %d CPUs at ", startCPUs), startedLine.String()),
		Exit:   qemutests.Killed,
	}
}
