package main

import (
	"fmt"
	"strings"
	"time"

	"ringo/node/log"
	"ringo/nucleus"
)

const (
	// keptLine is how much of a line of the log outlives a restart, and toldLines how many
	// bytes of them the next start tells.
	keptLine  = 300
	toldLines = 6 << 10
)

// tellLastStart logs why the machine has restarted, if nobody asked it to.
func tellLastStart(log *log.Log, watchdog bool) {
	report, lines, ok := nucleus.LastStart()
	if !ok && !watchdog {
		return
	}
	log.Errorf("the last start of this node did not end as it should: %s", howEnded(strings.TrimSpace(report), watchdog))
	if !ok {
		return
	}
	if len(lines) > toldLines {
		lines = lines[len(lines)-toldLines:]
		lines = lines[strings.IndexByte(lines, '\n')+1:]
	}
	log.Infof("the last lines of its log:\n%s", lines)
}

// howEnded says what is known of a start that has ended badly.
func howEnded(report string, watchdog bool) string {
	switch {
	case watchdog && report == "":
		return "the watchdog has reset it, because a processor or Go stood still"
	case watchdog:
		return "the watchdog has reset it after this: " + report
	case report == "":
		return "there is no report: it was reset, or it hung"
	}
	return report
}

// keepLog copies the log to where the next start finds it.
func keepLog(log *log.Log) {
	defer log.Recover("what outlives a restart")
	added, next := log.Watch(), uint64(0)
	for ; ; <-added.C {
		for _, e := range log.Since(next) {
			text, _, _ := strings.Cut(e.Text, "\n")
			nucleus.KeepLog(fmt.Sprintf("%s %-5s %s\n", e.Time.UTC().Format(time.DateTime), e.Level, text[:min(len(text), keptLine)]))
			next = e.Seq + 1
		}
	}
}
