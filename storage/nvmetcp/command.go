package nvmetcp

import (
	"encoding/binary"

	"ringo/storage/burst"
)

var le = binary.LittleEndian

// Opcodes. Bit 0 is set in those that send data.
const (
	opGetLog      = 0x02
	opIdentify    = 0x06
	opSetFeatures = 0x09
	opGetFeatures = 0x0a
	opAsyncEvent  = 0x0c
	opKeepAlive   = 0x18
	opFabrics     = 0x7f

	opFlush       = 0x00
	opWrite       = 0x01
	opRead        = 0x02
	opWriteZeroes = 0x08
	opDataset     = 0x09
	opRegister    = 0x0d
	opReport      = 0x0e
	opAcquire     = 0x11
	opRelease     = 0x15
)

const allNamespaces = 0xffffffff

// entry is a submission queue entry.
type entry [64]byte

// newEntry makes an entry with the command dwords from 10 on.
func newEntry(opcode byte, namespace uint32, dwords ...uint32) (e entry) {
	const useSGL = 0x40
	e[0], e[1] = opcode, useSGL
	le.PutUint32(e[4:], namespace)
	for i, d := range dwords {
		le.PutUint32(e[40+4*i:], d)
	}
	return e
}

// command is an entry with its data. From submit until its owner is told, it belongs to the queue.
type command struct {
	entry   entry
	data    cursor
	length  uint32 // of the data
	out     bool   // the data goes to the controller
	urgent  bool   // it goes ahead of the commands that wait
	untimed bool   // it may stay unanswered
	costly  bool   // losing its answer costs more than waiting for a silent controller
	short   bool   // the controller may send less data than was asked for
	// maxRetries is how often it may be sent again after a status without Do Not Retry.
	maxRetries int
	owner      interface{ ended(*burst.Burst) }

	// The outcome: err is block.ErrNotSent, block.ErrUnanswered, a status, or nil.
	err    error
	result uint64

	progress
	retries int
	damaged bool // an attempt had a wrong data digest
	next    *command
}

// progress is the state of one attempt at a command. queue.mu protects it.
type progress struct {
	id       uint16
	rest     cursor // the data that has not moved; only the sender or the receiver uses it
	moved    uint32 // bytes
	asked    uint32 // bytes of the current R2T that the sender has not taken
	tag      uint16 // of that R2T
	uses     int    // by the sender, which has the data or has yet to serve an R2T
	age      int    // in ticks
	answered bool
	corrupt  bool // a data digest was wrong
	again    bool // the answer asks for another attempt
}

// cursor is a position in a scatter-gather list.
type cursor struct {
	pieces [][]byte
	at     int // in the first piece
}

// take returns the next contiguous bytes, at most n. The list must have more.
func (c *cursor) take(n int) []byte {
	for c.at == len(c.pieces[0]) {
		c.pieces, c.at = c.pieces[1:], 0
	}
	p := c.pieces[0][c.at:]
	p = p[:min(n, len(p))]
	c.at += len(p)
	return p
}

// list is a queue of commands.
type list struct{ first, last *command }

func (l *list) push(c *command) {
	c.next = nil
	if l.first == nil {
		l.first = c
	} else {
		l.last.next = c
	}
	l.last = c
}

func (l *list) pushFront(c *command) {
	c.next = l.first
	if l.first == nil {
		l.last = c
	}
	l.first = c
}

func (l *list) pop() *command {
	c := l.first
	if c != nil {
		l.first, c.next = c.next, nil
	}
	return c
}
