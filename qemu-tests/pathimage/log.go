package main

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"sync"

	"ringo/storage/catalog"
)

// entry is a change of the catalog. Serial counts the proposals of the node that it is from.
type entry struct {
	Serial int
	Change *catalog.Change
}

// pairLog is a catalog.Log for two nodes that never fail, in the place of Raft, which has no part
// in a request. The leader orders the changes and sends them to the other node.
type pairLog struct {
	node   string
	leader bool

	mu      sync.Mutex // protects the fields below
	out     *json.Encoder
	state   *catalog.State
	latest  *catalog.State // a snapshot of state
	newer   chan struct{}
	results []chan error // of this node's proposals, by serial
}

func newPairLog(node string, leader bool, peer net.Conn) *pairLog {
	l := &pairLog{node: node, leader: leader, out: json.NewEncoder(peer), state: catalog.New(), latest: catalog.New(), newer: make(chan struct{})}
	go func() {
		for in := json.NewDecoder(peer); ; {
			var e entry
			err := in.Decode(&e)
			if err == nil {
				l.mu.Lock()
				err = l.apply(e)
				l.mu.Unlock()
			}
			if err != nil {
				logf("the log ends: %v", err)
				return
			}
		}
	}()
	return l
}

// apply takes the next entry. The log is locked.
func (l *pairLog) apply(e entry) error {
	if l.leader {
		if err := l.out.Encode(e); err != nil {
			return err
		}
	}
	refusal := l.state.Apply(e.Change)
	l.latest = l.state.Snapshot()
	close(l.newer)
	l.newer = make(chan struct{})
	if e.Change.From == l.node {
		l.results[e.Serial] <- refusal
	}
	return nil
}

// State implements catalog.Log.
func (l *pairLog) State() (*catalog.State, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.latest, l.newer
}

// Propose implements catalog.Log.
func (l *pairLog) Propose(ctx context.Context, c *catalog.Change) error {
	result := make(chan error, 1)
	if err := l.submit(*c, result); err != nil {
		return err
	}
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (l *pairLog) submit(c catalog.Change, result chan error) error {
	c.From, c.Boot = l.node, 1
	var own catalog.Change // the state may keep parts of it
	text, err := json.Marshal(&c)
	if err := errors.Join(err, json.Unmarshal(text, &own)); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	e := entry{len(l.results), &own}
	l.results = append(l.results, result)
	if l.leader {
		return l.apply(e)
	}
	return l.out.Encode(e)
}
