package agent

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"ringo/cluster/agent/journal"
	"ringo/cluster/core"
)

// Pauses between two attempts to write the journal.
const (
	firstRetry = tickInterval
	lastRetry  = 10 * time.Second
)

const (
	// MaxLogDisk is the size up to which a journal's disk grows.
	MaxLogDisk = 256 << 20
	// growthStep is the most by which it grows at once. No entry is written meanwhile, so a step must take less time
	// than an election.
	growthStep = 16 << 20
	// growthPause is the time between two steps, and growthRetry the time after one that has failed.
	growthPause = time.Second
	growthRetry = 10 * time.Second
)

// writer makes the core's writes durable, and lets the journal grow with the state.
type writer struct {
	agent *Agent
	fails atomic.Bool
	wake  chan struct{}

	mu        sync.Mutex    // protects the next two fields
	queued    []*core.Write // not yet passed to the journal
	stateSize int

	nextGrowth time.Time
}

func (w *writer) init(a *Agent) {
	w.agent, w.wake = a, make(chan struct{}, 1)
}

// enqueue passes writes on to the journal. Those that queue up during a write form one batch.
func (w *writer) enqueue(writes []*core.Write, stateSize int) {
	w.mu.Lock()
	w.queued, w.stateSize = append(w.queued, writes...), stateSize
	w.mu.Unlock()
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

func (w *writer) take() []*core.Write {
	w.mu.Lock()
	defer w.mu.Unlock()
	writes := w.queued
	w.queued = nil
	return writes
}

func (w *writer) run() {
	a := w.agent
	for {
		var growthDue <-chan time.Time
		if w.wantsToGrow() {
			growthDue = time.After(time.Until(w.nextGrowth))
		}
		select {
		case <-w.wake:
		case <-growthDue:
			w.grow()
		case <-a.ctx.Done():
			return
		}
		batch := w.take()
		if len(batch) == 0 {
			continue
		}
		batch, ok := w.persist(batch)
		if !ok {
			return
		}
		_ = a.post(func(now core.Time) {
			for _, x := range batch {
				a.core.Written(now, x)
			}
		})
	}
}

// persist writes a batch, and retries for as long as the disk fails or is full. To the core that is a slow disk: it
// neither votes nor acknowledges meanwhile. It returns the writes that are durable, or false if the agent has stopped.
func (w *writer) persist(batch []*core.Write) ([]*core.Write, bool) {
	j, began := w.agent.c.Journal, time.Now()
	err := j.Append(batch...)
	for pause := firstRetry; err != nil; pause = min(2*pause, lastRetry) {
		full := errors.Is(err, journal.ErrFull)
		if full && w.grow() {
			err = j.Append(batch...)
			continue
		}
		if !full || time.Since(began) >= time.Second { // a compaction usually ends that in a moment
			w.setFailure(err)
		}
		select {
		case <-time.After(pause):
		case <-w.agent.ctx.Done():
			return nil, false
		}
		if full {
			batch = append(batch, w.take()...) // a snapshot among them replaces entries
			err = j.Append(batch...)
		} else {
			err = j.Retry()
		}
	}
	w.setFailure(nil)
	return batch, true
}

// setFailure reports when the journal's writes begin to fail, and when they work again.
func (w *writer) setFailure(err error) {
	if w.fails.Swap(err != nil) == (err != nil) {
		return
	}
	n := core.Notice{Kind: core.Recovered, Node: w.agent.c.Core.Name, Text: "writes the cluster's log again"}
	if err != nil {
		n.Kind, n.Text = core.Suspect, fmt.Sprintf("cannot write the cluster's log, and keeps trying: %v", err)
	}
	w.agent.c.Notice(n)
}

func (w *writer) canGrow() bool {
	c := &w.agent.c
	return c.Enlarge != nil && c.Journal.DiskSize() < MaxLogDisk
}

// wantsToGrow reports whether the state takes over half of the journal. That is two thirds of its budget, so the journal
// grows before the alert is raised.
func (w *writer) wantsToGrow() bool {
	w.mu.Lock()
	size := w.stateSize
	w.mu.Unlock()
	return size > w.agent.c.Journal.Size()/2 && w.canGrow()
}

// grow enlarges the journal by a step, and reports whether it has.
func (w *writer) grow() bool {
	a, j := w.agent, w.agent.c.Journal
	if !w.canGrow() {
		return false
	}
	size := j.DiskSize()
	err := j.Grow(min(size+min(size, growthStep), MaxLogDisk), a.c.Enlarge)
	if err != nil { // the alert about the state's size tells the administrator
		w.nextGrowth = time.Now().Add(growthRetry)
		return false
	}
	w.nextGrowth = time.Now().Add(growthPause)
	logSize := j.Size()
	_ = a.post(func(core.Time) { a.core.SetLogSize(logSize) })
	return true
}

// LogFails reports whether the disk refuses the journal's writes at the moment.
func (a *Agent) LogFails() bool { return a.writer.fails.Load() }
