package e1000e

import "ringo/memory"

// The registers of a descriptor ring, from its first.
const ringBaseLow, ringBaseHigh, ringLength, ringHead, ringTail = 0, 1, 2, 4, 6

const descriptorSize = 16

// ring is a copy of those registers. The NIC owns the descriptors from head up to tail.
type ring struct {
	base             memory.GPA
	size, head, tail int
}

// ring reads the ring whose registers begin at reg. It is empty while an index is outside.
func (r *registers) ring(reg int) ring {
	q := ring{
		base: memory.GPA(r[reg+ringBaseHigh])<<32 | memory.GPA(r[reg+ringBaseLow]&^0xF),
		size: int(r[reg+ringLength] & 0xF_FF80 / descriptorSize),
		head: int(uint16(r[reg+ringHead])), tail: int(uint16(r[reg+ringTail])),
	}
	if q.tail == q.size {
		q.tail = 0
	}
	if q.head >= q.size || q.tail > q.size {
		q.size, q.tail = q.head+1, q.head
	}
	return q
}

// owned is how many descriptors the NIC has.
func (q *ring) owned() int { return (q.tail - q.head + q.size) % q.size }

// at is the address of the descriptor i places behind the head.
func (q *ring) at(i int) memory.GPA { return q.base + memory.GPA((q.head+i)%q.size*descriptorSize) }

func (q *ring) advance(n int) { q.head = (q.head + n) % q.size }
