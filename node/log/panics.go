package log

import (
	"fmt"
	"strings"
	"time"

	"ringo/internal/limits"
	"ringo/internal/panics"
	"ringo/internal/vmid"
)

// Panics sums up the panics that a log has reported.
type Panics struct {
	Count int
	Last  time.Time
	// Text describes the last one in a line.
	Text string
}

// Recover is deferred. It ends a panic, and reports it like Panic.
func (l *Log) Recover(where string) {
	if value := recover(); value != nil {
		l.Panic(where, value)
	}
}

// Panic logs a value that the caller has just recovered, with its stack, and counts it. where is what has failed.
func (l *Log) Panic(where string, value any) { l.addPanic(&l.own, nil, where, value) }

// Panic is Log.Panic in the source's share.
func (s *Source) Panic(where string, value any) { s.log.addPanic(&s.own, s.vm, where, value) }

func (l *Log) addPanic(s *share, vm func() vmid.ID, where string, value any) {
	p := panics.Capture(value)
	if !p.ClaimReport() {
		return
	}
	var id vmid.ID
	if vm != nil {
		id = vm()
	}
	l.add(s, id, LevelError, "%s failed inside Ringo: %v\n%s", []any{where, p.Value, p.Stack})

	cause, _, _ := strings.Cut(fmt.Sprint(p.Value), "\n")
	text := Printable(fmt.Sprintf("%s failed in %s: %s", limits.Cut(where, limits.QuotedText), p.Place, limits.Cut(cause, limits.QuotedText)))
	l.mu.Lock()
	defer l.mu.Unlock()
	l.panics = Panics{Count: l.panics.Count + 1, Last: time.Now(), Text: text}
}

// Panics sums up the panics since the node's start.
func (l *Log) Panics() Panics {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.panics
}
