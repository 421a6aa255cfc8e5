package scsi

import (
	"math"
	"math/bits"

	"ringo/devices/scsi/sense"
	"ringo/storage/block"
)

// Bits of the second byte of a CDB.
const (
	flagsProtect = 7 << 5 // the disk has no protection information
	flagFUA      = 1 << 3
	flagsCompare = 3 << 1 // BYTCHK
)

// extent is the blocks that a command names.
type extent struct{ first, count uint64 }

// extentOf reads a CDB, whose length follows from the group in the top bits of its operation code.
func extentOf(cdb *[16]byte) (e extent, flags byte) {
	const sixBytes, twelveBytes, sixteenBytes = 0, 5, 4
	switch cdb[0] >> 5 {
	case sixBytes: // a count of 0 means 256
		return extent{uint64(be.Uint32(cdb[0:]) & 0x1F_FFFF), uint64(cdb[4]-1) + 1}, 0
	case twelveBytes:
		return extent{uint64(be.Uint32(cdb[2:])), uint64(be.Uint32(cdb[6:]))}, cdb[1]
	case sixteenBytes:
		return extent{be.Uint64(cdb[2:]), uint64(be.Uint32(cdb[10:]))}, cdb[1]
	}
	return extent{uint64(be.Uint32(cdb[2:])), uint64(be.Uint16(cdb[7:]))}, cdb[1]
}

// holds reports whether the disk has all blocks of an extent.
func (u *Unit) holds(e extent) bool {
	blocks := u.blocks.Load()
	return e.first <= blocks && e.count <= blocks-e.first
}

// transfer is READ and WRITE. The whole extent is checked before each part, so a wrong command changes nothing.
func (u *Unit) transfer(t *Task, r *block.Request, op block.Op) Outcome {
	e, flags := extentOf(&t.CDB)
	switch {
	case flags&flagsProtect != 0:
		return t.fail(sense.InvalidField)
	case op == block.Write && u.readOnly:
		return t.fail(sense.WriteProtected)
	case !u.holds(e):
		return t.fail(sense.OutOfRange)
	}
	r.FUA = op == block.Write && (flags&flagFUA != 0 || u.writeThrough.Load())
	return t.move(r, op, e.first<<u.shift, e.count<<u.shift)
}

// writeAndVerify is a write that reaches the medium.
func (u *Unit) writeAndVerify(t *Task, r *block.Request) Outcome {
	outcome := u.transfer(t, r, block.Write)
	r.FUA = true
	return outcome
}

// verify checks only the extent; the pools' scrubs check the medium. It refuses to compare data, instead of claiming that.
func (u *Unit) verify(t *Task) Outcome {
	switch e, flags := extentOf(&t.CDB); {
	case flags&(flagsProtect|flagsCompare) != 0:
		return t.fail(sense.InvalidField)
	case !u.holds(e):
		return t.fail(sense.OutOfRange)
	}
	return Done
}

// synchronizeCache flushes the whole disk, and ends only after that, also with IMMED.
func (u *Unit) synchronizeCache(t *Task, r *block.Request) Outcome {
	if e, _ := extentOf(&t.CDB); !u.holds(e) {
		return t.fail(sense.OutOfRange)
	}
	r.Op = block.Flush
	return Submit
}

func (u *Unit) lastBlock() uint64 { return max(u.blocks.Load(), 1) - 1 }

func (u *Unit) readCapacity10(t *Task) Outcome {
	data := be.AppendUint32(t.scratch[:0], uint32(min(u.lastBlock(), math.MaxUint32)))
	data = be.AppendUint32(data, 1<<u.shift)
	return t.answer(data, len(data))
}

func (u *Unit) readCapacity16(t *Task) Outcome {
	const action, thinProvisioned = 0x10, 0x80
	if t.CDB[1]&0x1F != action {
		return t.fail(sense.InvalidField)
	}
	info := u.disk().Info()
	data := append(t.scratch[:0], make([]byte, 32)...)
	be.PutUint64(data, u.lastBlock())
	be.PutUint32(data[8:], 1<<u.shift)
	data[13] = uint8(bits.TrailingZeros32(u.blocksPerPhysical(&info)))
	if unmaps(&info) {
		data[14] = thinProvisioned
	}
	return t.answer(data, int(be.Uint32(t.CDB[10:])))
}

func (u *Unit) blocksPerPhysical(info *block.Info) uint32 { return max(info.Physical>>u.shift, 1) }
