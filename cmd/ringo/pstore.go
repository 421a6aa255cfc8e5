package main

import (
	"fmt"
	"strings"
	"time"

	"ringo/node/log"
	"ringo/nucleus"
)

const (
	// pstoreLineBytes is how much of a log line survives a restart, and pstoreReportBytes how much
	// of the saved log the next boot reports.
	pstoreLineBytes   = 300
	pstoreReportBytes = 6 << 10
)

// logLastBoot logs the cause of an unexpected restart.
func logLastBoot(log *log.Log, watchdog bool) {
	report, lines, ok := nucleus.LastStart()
	if !ok && !watchdog {
		return
	}
	log.Errorf("the last start of this node did not end as it should: %s", describeCrash(strings.TrimSpace(report), watchdog))
	if !ok {
		return
	}
	if len(lines) > pstoreReportBytes {
		lines = lines[len(lines)-pstoreReportBytes:]
		lines = lines[strings.IndexByte(lines, '\n')+1:]
	}
	log.Infof("the last lines of its log:\n%s", lines)
}

// describeCrash describes a boot that ended abnormally.
func describeCrash(report string, watchdog bool) string {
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

// persistLog copies the log to the pstore, for the next boot.
func persistLog(log *log.Log) {
	defer log.Recover("what outlives a restart")
	added, next := log.Watch(), uint64(0)
	for ; ; <-added.C {
		for _, e := range log.Since(next) {
			text, _, _ := strings.Cut(e.Text, "\n")
			nucleus.KeepLog(fmt.Sprintf("%s %-5s %s\n", e.Time.UTC().Format(time.DateTime), e.Level, text[:min(len(text), pstoreLineBytes)]))
			next = e.Seq + 1
		}
	}
}
