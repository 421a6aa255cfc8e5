package main

import (
	"sync"

	"ringo/node/log"
)

// earlyLog keeps lines until the node has a log.
type earlyLog struct {
	mu    sync.Mutex
	log   *log.Log
	lines []string
}

func (e *earlyLog) errorf(line string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.log == nil {
		e.lines = append(e.lines, line)
		return
	}
	e.log.Errorf("%s", line)
}

// open forwards the buffered lines and all later ones.
func (e *earlyLog) open(log *log.Log) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, line := range e.lines {
		log.Errorf("%s", line)
	}
	e.log, e.lines = log, nil
}
