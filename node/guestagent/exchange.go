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
	// MaxRequest bounds a request likewise. A Port takes that much.
	MaxRequest = 64 << 10
	// HeapBytes is what a request allocates at worst: the answer, and the decoder's buffers for it.
	HeapBytes = 6 * MaxReply
	// maxSyncReply bounds that to guest-sync-delimited.
	maxSyncReply = 64
	// sentinel resets the agent's parser, and precedes its answer to guest-sync-delimited.
	sentinel = 0xFF
)

// replyLimits bound an answer, in bytes. A longer line is an error; a longer string in it is cut.
type replyLimits struct{ line, text int }

// exchange finds two lines in the guest's output: the answer to one guest-sync-delimited, and the
// line after that. It drops all else.
type exchange struct {
	id     []byte        // of the guest-sync-delimited, in decimal
	synced chan struct{} // closed at the first
	reply  chan []byte   // gets the second; nil if it is too long
	limits replyLimits

	mu    sync.Mutex
	phase phase
	line  []byte
	text  int // bytes since the last quotation mark
}

type phase uint8

const (
	seeking phase = iota // a sentinel
	syncing
	replying
	finished
)

func newExchange(id int64, limits replyLimits) *exchange {
	return &exchange{limits: limits, id: strconv.AppendInt(nil, id, 10), synced: make(chan struct{}), reply: make(chan []byte, 1)}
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
	x.phase = seeking
	if b == '\n' && bytes.Contains(x.line, x.id) && json.Unmarshal(x.line, &answer) == nil && bytes.Equal(answer.Return, x.id) {
		x.phase, x.line = replying, nil
		close(x.synced)
	}
}

func (x *exchange) takeReply(b byte) {
	x.text++
	if b == '"' {
		x.text = 0
	}
	switch {
	case b == '\n':
	case x.text > x.limits.text:
		return
	case len(x.line) < x.limits.line:
		if len(x.line) == cap(x.line) { // append would grow it in smaller steps, and allocate five times the size
			x.line = append(make([]byte, 0, min(max(8*len(x.line), 2<<10), x.limits.line)), x.line...)
		}
		x.line = append(x.line, b)
		return
	default:
		x.line = nil
	}
	x.phase = finished
	x.reply <- x.line
}
