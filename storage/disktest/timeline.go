package disktest

import (
	"cmp"
	"sync"
	"time"

	"ringo/storage/block"
)

// Speed is what a model disk takes for its commands, apart from flushing.
type Speed struct {
	ReadLatency, Latency time.Duration // of a read, and of any other command
	Command              time.Duration // for which each command keeps the controller busy, at least
	ReadRate, WriteRate  float64       // bytes a second
}

// The speeds of the benchmarks' disks.
var (
	ServerSSD  = Speed{ReadLatency: 80 * time.Microsecond, Latency: 20 * time.Microsecond, Command: time.Microsecond, ReadRate: 6e9, WriteRate: 3e9}
	DesktopSSD = Speed{ReadLatency: 50 * time.Microsecond, Latency: 50 * time.Microsecond, ReadRate: 5e8, WriteRate: 5e8}
)

// FlushTimes are the kinds of disk in the benchmarks: one whose cache outlasts a power cut, a good SSD, and a desktop
// SSD or a hard disk.
var FlushTimes = []time.Duration{20 * time.Microsecond, time.Millisecond, 5 * time.Millisecond}

// Commands counts what a disk has got.
type Commands struct {
	Reads, Writes, Flushes uint64
	FUA                    uint64 // of the writes
	Bytes                  uint64 // read and written
}

// Timeline computes when a model disk answers each command, in simulated time. The zero value is a ServerSSD with the
// first of FlushTimes.
//
// A flush, or a write with FUA, also waits for a round of FlushTime. All commands that are ready before a round begins
// share it.
type Timeline struct {
	Speed     Speed
	FlushTime time.Duration

	mu    sync.Mutex // protects the fields below
	idle  time.Time  // when the controller finishes its queued work
	round time.Time  // when the last round of flushing begins
	count Commands
}

// Take enters a command that arrives now, and returns how long it takes.
func (t *Timeline) Take(op block.Op, length uint64, fua bool) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	speed := cmp.Or(t.Speed, ServerSSD)
	latency, transfer := speed.Latency, 0.0
	switch op {
	case block.Read:
		latency, transfer = speed.ReadLatency, float64(length)/speed.ReadRate
		t.count.Reads++
		t.count.Bytes += length
	case block.Write:
		transfer = float64(length) / speed.WriteRate
		t.count.Writes++
		t.count.Bytes += length
	case block.Flush:
		t.count.Flushes++
	}
	busy := max(time.Duration(transfer*float64(time.Second)), speed.Command)
	t.idle = time.Now().Add(max(time.Until(t.idle), 0) + busy)
	ready := t.idle.Add(latency)
	if fua {
		t.count.FUA++
	} else if op != block.Flush {
		return time.Until(ready)
	}
	return time.Until(t.flush(ready))
}

// flush returns the end of the first round that does not begin before a time. The caller holds mu.
func (t *Timeline) flush(ready time.Time) time.Time {
	length := cmp.Or(t.FlushTime, FlushTimes[0])
	if t.round.Before(ready) {
		t.round = ready.Add(max(t.round.Add(length).Sub(ready), 0))
	}
	return t.round.Add(length)
}

// Count returns the commands since its previous call.
func (t *Timeline) Count() Commands {
	t.mu.Lock()
	defer t.mu.Unlock()
	count := t.count
	t.count = Commands{}
	return count
}
