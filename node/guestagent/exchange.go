package guestagent

import (
	"bytes"
	"encoding/json"
	"strconv"
	"sync"
)

const (
	// MaxReply bounds an answer, in bytes.
	MaxReply = 128 << 10
	// HeapBytes is what a request allocates at worst: the answer, and the decoder's buffers for it.
	HeapBytes = 6 * MaxReply
	// maxSyncReply bounds that to guest-sync-delimited.
	maxSyncReply = 64
	// sentinel resets the agent's parser, and precedes its answer to guest-sync-delimited.
	sentinel = 0xFF
)

// exchange finds two lines in the guest's output: the answer to one guest-sync-delimited, and the
// line after that. It drops all else.
type exchange struct {
	id     []byte        // of the guest-sync-delimited, in decimal
	synced chan struct{} // closed at the first
	reply  chan []byte   // gets the second; nil if it is too long

	mu    sync.Mutex
	phase phase
	line  []byte
}

type phase uint8

const (
	seeking phase = iota // a sentinel
	syncing
	replying
	finished
)

func newExchange(id int64) *exchange {
	return &exchange{id: strconv.AppendInt(nil, id, 10), synced: make(chan struct{}), reply: make(chan []byte, 1)}
}

// receive takes output of the guest. It never waits.
func (x *exchange) receive(p []byte) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, b := range p {
		switch {
		case x.phase == finished:
			return
		case x.phase == replying:
			x.takeReply(b)
		case b == sentinel:
			x.phase, x.line = syncing, x.line[:0]
		case x.phase == syncing:
			x.takeSync(b)
		}
	}
}

func (x *exchange) takeSync(b byte) {
	if b != '\n' && len(x.line) < maxSyncReply {
		x.line = append(x.line, b)
		return
	}
	var answer struct{ Return json.RawMessage }
	if x.phase = seeking; b == '\n' && bytes.Contains(x.line, x.id) && json.Unmarshal(x.line, &answer) == nil && bytes.Equal(answer.Return, x.id) {
		x.phase, x.line = replying, nil
		close(x.synced)
	}
}

func (x *exchange) takeReply(b byte) {
	switch {
	case b == '\n':
	case len(x.line) < MaxReply:
		if len(x.line) == cap(x.line) { // append would grow it in smaller steps, and allocate five times the size
			x.line = append(make([]byte, 0, min(max(8*len(x.line), 2<<10), MaxReply)), x.line...)
		}
		x.line = append(x.line, b)
		return
	default:
		x.line = nil
	}
	x.phase = finished
	x.reply <- x.line
}
