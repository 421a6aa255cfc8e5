package x86

import "math/bits"

// CoresPerSocket divides processors, each a core with one thread, into sockets. 0 puts all into one.
//
// An APIC ID has the core in its low bits and the socket above them (SDM volume 3A, "Hierarchical Mapping of Shared
// Resources"). So the IDs have gaps, unless the number of cores is a power of two.
type CoresPerSocket uint32

// Of returns the cores that a full socket has in a machine with so many processors.
func (c CoresPerSocket) Of(processors uint32) uint32 {
	if c == 0 {
		return processors
	}
	return min(uint32(c), processors)
}

// Place returns the socket of a processor, and its core in that socket. All are counted from 0.
func (c CoresPerSocket) Place(processor uint32) (socket, core uint32) {
	if c == 0 {
		return 0, processor
	}
	return processor / uint32(c), processor % uint32(c)
}

// APICID returns the APIC ID of a processor.
func (c CoresPerSocket) APICID(processor uint32) uint32 {
	socket, core := c.Place(processor)
	return socket<<bits.Len32(uint32(c)-1) | core
}
