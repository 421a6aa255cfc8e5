package log

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/internal/vmid"
	"ringo/internal/wait"
)

// Bounds of the log. Guests cause lines, so no one of them may fill memory.
const (
	maxLogEntries = 1024
	maxLogBytes   = 512 << 10
	maxLogText    = 8 << 10
	// repeatWindow is how soon the same line again only counts up, and
	// repeatDepth how many other lines of its source may be in between.
	repeatWindow = time.Second
	repeatDepth  = 8
)

// Level is how important a line of the log is.
type Level uint8

// Levels, from least to most.
const (
	LevelDebug Level = iota
	LevelInfo
	LevelWarn
	LevelError
)

// levels are the levels in the words of ringo.yaml.
var levels = [...]bundle.LogLevel{bundle.LogDebug, bundle.LogInfo, bundle.LogWarn, bundle.LogError}

// String is the level's name.
func (l Level) String() string {
	if int(l) < len(levels) {
		return string(levels[l])
	}
	return fmt.Sprintf("level %d", uint8(l))
}

// Entry is one line of the log, or a report of several lines.
type Entry struct {
	Seq     uint64 // counts entries from 0
	Time    time.Time
	Level   Level
	Text    string    // lines end with \n but for the last; no other control characters
	Repeats int       // how often it came again soon after,
	Until   time.Time // and when it last did
	Audit   bool      // it repeats an entry of the audit log
	VM      vmid.ID   // the VM that it is about, if that has an ID
}

// Log has the newest entries. The node and each VM have a share of it, so that one that writes much
// loses only its own lines. Any goroutine may use it. The zero value logs all levels.
type Log struct {
	changed wait.Signal
	own     share
	idOf    atomic.Pointer[func(name string) vmid.ID]

	mu     sync.Mutex
	least  Level
	next   uint64
	shares []*share // that have entries
	panics Panics
}

// share is what one source has in the log. The Log's mu guards it.
type share struct {
	entries []Entry // ascending Seq
	bytes   int
}

// New makes a log at LevelInfo.
func New() *Log { return &Log{least: LevelInfo} }

// Source writes to its own share of the log.
type Source struct {
	log *Log
	own share
	vm  func() vmid.ID // nil unless it is a VM's source
}

// Source makes a share for lines that a guest or a client can cause.
func (l *Log) Source() *Source { return &Source{log: l} }

// Logf logs a line in the source's share.
func (s *Source) Logf(level Level, format string, args ...any) {
	var vm vmid.ID
	if s.vm != nil {
		vm = s.vm()
	}
	s.log.add(&s.own, vm, level, format, args)
}

// Audit logs an entry of the audit log, at every level and even if it repeats another.
func (s *Source) Audit(level Level, text string) {
	l := s.log
	l.mu.Lock()
	l.append(&s.own, Entry{Level: level, Text: printable(text), Audit: true}, time.Now())
	l.mu.Unlock()
	l.changed.Notify()
}

// Debugf logs details for troubleshooting.
func (l *Log) Debugf(format string, args ...any) { l.add(&l.own, "", LevelDebug, format, args) }

// Infof logs what happened.
func (l *Log) Infof(format string, args ...any) { l.add(&l.own, "", LevelInfo, format, args) }

// Warnf logs a problem that the node works around.
func (l *Log) Warnf(format string, args ...any) { l.add(&l.own, "", LevelWarn, format, args) }

// Errorf logs what failed.
func (l *Log) Errorf(format string, args ...any) { l.add(&l.own, "", LevelError, format, args) }

// SetLevel sets the least important level that is still logged.
func (l *Log) SetLevel(least Level) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.least = least
}

// Since gives a copy of the entries that are kept, from number seq on.
func (l *Log) Since(seq uint64) []Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	var all []Entry
	for _, s := range l.shares {
		from, _ := slices.BinarySearchFunc(s.entries, seq, func(e Entry, seq uint64) int { return cmp.Compare(e.Seq, seq) })
		all = append(all, s.entries[from:]...)
	}
	slices.SortFunc(all, func(a, b Entry) int { return cmp.Compare(a.Seq, b.Seq) })
	return all
}

// end is the number that the next entry gets.
func (l *Log) end() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.next
}

// Watch fires when an entry was added.
func (l *Log) Watch() *wait.Watch { return l.changed.Watch() }

// add logs a line. If vm is empty, the line is about the VM that it names.
func (l *Log) add(s *share, vm vmid.ID, level Level, format string, args []any) {
	text := printable(advice.Sprintf(format, args...))
	if vm == "" {
		vm = l.vmNamedIn(text)
	}
	if l.put(s, Entry{Level: level, Text: text, VM: vm}) {
		l.changed.Notify()
	}
}

// put adds an entry. It returns false if the entry is below the level, or only repeats one.
func (l *Log) put(s *share, e Entry) bool {
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if e.Level < l.least || s.repeats(e, now) {
		return false
	}
	l.append(s, e, now)
	return true
}

// append adds an entry. The caller holds mu.
func (l *Log) append(s *share, e Entry, now time.Time) {
	if s.entries == nil {
		l.shares = append(l.shares, s)
	}
	e.Seq, e.Time, e.Until = l.next, now, now
	s.entries = append(s.entries, e)
	s.bytes += len(e.Text)
	l.next++
	l.trim()
}

// repeats counts a line that repeats one of the share's last lines.
func (s *share) repeats(next Entry, now time.Time) bool {
	for i := len(s.entries) - 1; i >= max(0, len(s.entries)-repeatDepth); i-- {
		e := &s.entries[i]
		if e.Level == next.Level && e.Text == next.Text && e.VM == next.VM && now.Sub(e.Until) < repeatWindow {
			e.Repeats++
			e.Until = now
			return true
		}
	}
	return false
}

// trim keeps the log within its bounds by dropping the oldest entries of the largest share.
func (l *Log) trim() {
	for {
		entries, bytes := 0, 0
		for _, s := range l.shares {
			entries += len(s.entries)
			bytes += s.bytes
		}
		most := func(s *share) int { return len(s.entries) }
		if bytes > maxLogBytes {
			most = func(s *share) int { return s.bytes }
		} else if entries <= maxLogEntries {
			return
		}
		largest := slices.MaxFunc(l.shares, func(a, b *share) int { return cmp.Compare(most(a), most(b)) })
		largest.drop()
		if len(largest.entries) == 0 {
			largest.entries = nil
			l.shares = slices.DeleteFunc(l.shares, func(s *share) bool { return s == largest })
		}
	}
}

// drop forgets the oldest entry.
func (s *share) drop() {
	s.bytes -= len(s.entries[0].Text)
	s.entries[0].Text = "" // the array stays until append makes a new one
	s.entries = s.entries[1:]
}

// printable makes a text safe for a terminal and bounds its length.
func printable(s string) string {
	const cut = "..."
	if len(s) > maxLogText {
		s = s[:maxLogText-len(cut)] + cut
	}
	return strings.TrimRight(Printable(s), "\n")
}

// ParseLevel is the level that ringo.yaml names.
func ParseLevel(name bundle.LogLevel) Level {
	for i, n := range levels {
		if n == name {
			return Level(i)
		}
	}
	return LevelInfo
}
