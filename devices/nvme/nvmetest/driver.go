package nvmetest

import (
	"encoding/binary"

	"ringo/devices/diskio/diskiotest"
	"ringo/memory"
)

var le = binary.LittleEndian

// Registers.
const (
	CAP   = 0x00
	VS    = 0x08
	INTMS = 0x0C
	INTMC = 0x10
	CC    = 0x14
	CSTS  = 0x1C
	AQA   = 0x24
	ASQ   = 0x28
	ACQ   = 0x30
)

// Values of CC and CSTS.
const (
	Enabled, Shutdown = 4<<20 | 6<<16 | 1, 1 << 14
	RDY, CFS          = 1 << 0, 1 << 1
)

// The memory of a pair of queues has up to 256 entries of each, and the driver's indexes.
const (
	page          = 4096
	completionsAt = 4 * page
	indexesAt     = 5 * page
	// Room is its size.
	Room = 6 * page
)

// Driver is the driver of one controller.
type Driver struct {
	diskiotest.Function
	Base memory.GPA // of the pairs of queues, by their numbers
}

// Reg reads a register.
func (d Driver) Reg(reg uint64) uint32 { return uint32(d.Load(d.BAR(0)+reg, 4)) }

// SetReg writes one.
func (d Driver) SetReg(reg uint64, v uint32) { d.Store(d.BAR(0)+reg, 4, uint64(v)) }

// Admin is the pair of admin queues.
func (d Driver) Admin() Queue { return Queue{d, 0, 8} }

// Enable resets the controller and enables it.
func (d Driver) Enable() {
	q := d.Admin()
	d.SetReg(CC, 0)
	q.Clear()
	d.SetReg(AQA, uint32(q.Size-1)*0x1_0001)
	d.Store(d.BAR(0)+ASQ, 8, uint64(q.Submissions()))
	d.Store(d.BAR(0)+ACQ, 8, uint64(q.Completions()))
	d.SetReg(CC, Enabled)
}

// Command is a submission queue entry.
type Command struct {
	Opcode, Flags byte
	ID            uint16
	Namespace     uint32
	PRP           [2]memory.GPA
	Dwords        [6]uint32 // 10 to 15
}

// Opcodes of the NVM command set.
const (
	Flush, Write, Read, WriteZeroes, DatasetManagement = 0x00, 0x01, 0x02, 0x08, 0x09
)

// IO is a command for blocks of namespace 1.
func IO(opcode byte, id uint16, lba uint64, blocks int, prp [2]memory.GPA) Command {
	return Command{Opcode: opcode, ID: id, Namespace: 1, PRP: prp, Dwords: [6]uint32{uint32(lba), uint32(lba >> 32), uint32(blocks - 1)}}
}

// PRPs describes pages, of which the first may have an offset. A list that is needed begins at
// list, and goes on in the second page after that.
func (d Driver) PRPs(list memory.GPA, pages ...memory.GPA) (prp [2]memory.GPA) {
	copy(prp[:], pages)
	if len(pages) <= 2 {
		return prp
	}
	prp[1] = list
	var entries []byte
	for i, at := range pages[1:] {
		if end := list + memory.GPA(len(entries)) + 8; end%page == 0 && i+2 < len(pages) {
			d.Put(list, le.AppendUint64(entries, uint64(end+page)))
			list, entries = end+page, nil
		}
		entries = le.AppendUint64(entries, uint64(at))
	}
	d.Put(list, entries)
	return prp
}

// Completion is a completion queue entry.
type Completion struct {
	Value           uint32
	Head, Queue, ID uint16
	Status          uint16 // type and code
}

// Queue is a submission queue and the completion queue of the same number.
type Queue struct {
	Driver
	ID, Size int
}

// Submissions is the address of the submission queue.
func (q Queue) Submissions() memory.GPA { return q.Base + memory.GPA(q.ID)*Room }

// Completions returns the address of the completion queue.
func (q Queue) Completions() memory.GPA { return q.Submissions() + completionsAt }

// Clear empties both.
func (q Queue) Clear() { q.Put(q.Completions(), make([]byte, Room-completionsAt)) }

// Creation returns the admin commands that create both, with the vector of their number.
func (q Queue) Creation() (completion, submission Command) {
	const contiguous, interrupts = 1, 2
	id, size := uint32(q.ID), uint32(q.Size-1)<<16
	return Command{Opcode: 0x05, PRP: [2]memory.GPA{q.Completions()}, Dwords: [6]uint32{size | id, id<<16 | interrupts | contiguous}},
		Command{Opcode: 0x01, PRP: [2]memory.GPA{q.Submissions()}, Dwords: [6]uint32{size | id, id<<16 | contiguous}}
}

// Create creates both, and reports whether that has succeeded at once.
func (q Queue) Create() bool {
	q.Clear()
	completion, submission := q.Creation()
	q.Admin().Submit(completion, submission)
	done := q.Admin().Reap()
	return len(done) == 2 && done[0].Status|done[1].Status == 0
}

// count is how many entries the driver has submitted (0) or reaped (1).
func (q Queue) count(which memory.GPA) int {
	return int(le.Uint32(q.Get(q.Submissions()+indexesAt+4*which, 4)))
}

func (q Queue) advance(which memory.GPA, n int) {
	q.Put(q.Submissions()+indexesAt+4*which, le.AppendUint32(nil, uint32(n)))
	q.SetReg(0x1000+8*uint64(q.ID)+4*uint64(which), uint32(n%q.Size))
}

// Submit adds commands and rings the doorbell once.
func (q Queue) Submit(commands ...Command) {
	n := q.count(0)
	for _, c := range commands {
		entry := le.AppendUint32(le.AppendUint16([]byte{c.Opcode, c.Flags}, c.ID), c.Namespace)
		entry = le.AppendUint64(le.AppendUint64(append(entry, make([]byte, 16)...), uint64(c.PRP[0])), uint64(c.PRP[1]))
		for _, v := range c.Dwords {
			entry = le.AppendUint32(entry, v)
		}
		q.Put(q.Submissions()+64*memory.GPA(n%q.Size), entry)
		n++
	}
	q.advance(0, n)
}

// Reap takes the new completions.
func (q Queue) Reap() (all []Completion) {
	n := q.count(1)
	for ; ; n++ {
		entry := q.Get(q.Completions()+16*memory.GPA(n%q.Size), 16)
		if int(entry[14]&1) == n/q.Size%2 {
			break
		}
		all = append(all, Completion{le.Uint32(entry), le.Uint16(entry[8:]), le.Uint16(entry[10:]), le.Uint16(entry[12:]), le.Uint16(entry[14:]) >> 1 & 0x7FF})
	}
	q.advance(1, n)
	return all
}
