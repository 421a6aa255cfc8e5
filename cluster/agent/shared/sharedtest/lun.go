package sharedtest

import (
	"slices"
	"sync"
	"time"

	"ringo/storage/block"
	"ringo/storage/ram"
)

// LUN has 4096 bytes, and is itself the first node's connection. Its exported fields may be changed
// while it is not in use.
type LUN struct {
	*Node
	Content []byte
	Holds   block.Fences
	Before  func() // is called before each comparison; it may be nil
	// AbortLimit is the time after which a Fence that waits for StallWrite fails. With 0 it never does.
	AbortLimit time.Duration

	mu        sync.Mutex // protects all, and the nodes
	medium    *ram.Bytes
	nodes     []*Node
	stallNext bool
	stalled   *block.Request
	finished  chan struct{} // closed when stalled has landed
	cut       chan struct{} // closed by CutAbort
}

// New returns a zeroed LUN.
func New() *LUN {
	data := make([]byte, 4096)
	l := &LUN{Content: data, medium: ram.NewBytes(data, false), cut: make(chan struct{})}
	l.Node = l.Connect()
	return l
}

// Connect returns the connection of another node.
func (l *LUN) Connect() *Node {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := &Node{lun: l}
	l.nodes = append(l.nodes, n)
	return n
}

// Fill erases the LUN and begins it with data, also while it is in use.
func (l *LUN) Fill(data []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.Content)
	copy(l.Content, data)
}

// StallWrite keeps the next write in the back end, where no abort can recall it, until FinishWrite.
func (l *LUN) StallWrite() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stallNext = true
}

// FinishWrite executes the stalled write, if there is one.
func (l *LUN) FinishWrite() {
	l.mu.Lock()
	r := l.stalled
	if r == nil {
		l.mu.Unlock()
		return
	}
	err := l.execute(r)
	l.stalled = nil
	close(l.finished)
	l.mu.Unlock()
	r.Finish(err, false)
}

// CutAbort fails the calls of Fence that wait for the stalled write.
func (l *LUN) CutAbort() {
	l.mu.Lock()
	defer l.mu.Unlock()
	close(l.cut)
	l.cut = make(chan struct{})
}

// execute applies a request to the medium, without completing it. l is locked.
func (l *LUN) execute(r *block.Request) error {
	return block.Do(l.medium, &block.Request{Op: r.Op, Offset: r.Offset, Length: r.Length, Pieces: slices.Clone(r.Pieces)})
}
