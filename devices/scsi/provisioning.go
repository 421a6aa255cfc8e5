package scsi

import (
	"slices"

	"ringo/devices/scsi/sense"
	"ringo/storage/block"
)

const (
	// maxRange is how many bytes one UNMAP or WRITE SAME may name.
	maxRange = 128 << 20

	unmapHeader, unmapDescriptor = 8, 16
	maxUnmapDescriptors          = (maxBlockSize - unmapHeader) / unmapDescriptor

	// patternBuffers bounds the buffers of a request that repeats the block of a WRITE SAME.
	patternBuffers = 128
)

func unmaps(info *block.Info) bool { return info.Discard && !info.ReadOnly }

// unmap discards one descriptor's blocks in each step. Progress is the number of descriptors that are done.
func (u *Unit) unmap(t *Task, r *block.Request) Outcome {
	const anchor = 1
	size := int(be.Uint16(t.CDB[7:]))
	switch info := u.disk().Info(); {
	case u.readOnly:
		return t.fail(sense.WriteProtected)
	case !unmaps(&info):
		return t.fail(sense.InvalidOpcode)
	case t.CDB[1]&anchor != 0:
		return t.fail(sense.InvalidField)
	case size == 0:
		return Done
	case size < unmapHeader:
		return t.fail(sense.ParameterLength)
	}
	data, failure := t.parameters(min(size, len(t.scratch)))
	if data == nil {
		return failure
	}
	count := uint64(min(int(be.Uint16(data[2:])), size-unmapHeader) / unmapDescriptor)
	if count > maxUnmapDescriptors {
		return t.fail(sense.InvalidParameter)
	}
	descriptor := func(i uint64) extent {
		d := data[unmapHeader+i*unmapDescriptor:]
		return extent{be.Uint64(d), uint64(be.Uint32(d[8:]))}
	}
	// The guest can change the list between steps, so each step checks all of it.
	var total uint64
	for i := range count {
		e := descriptor(i)
		if !u.holds(e) {
			return t.fail(sense.OutOfRange)
		}
		total += e.count
	}
	if total > maxRange>>u.shift {
		return t.fail(sense.InvalidParameter)
	}
	for i := t.Progress; i < count; i++ {
		if e := descriptor(i); e.count != 0 {
			r.Op, r.Offset, r.Length = block.Discard, e.first<<u.shift, e.count<<u.shift
			t.Next = (i + 1) % count
			return Submit
		}
	}
	return Done
}

// writeSame writes one block to a whole extent. Progress is the number of blocks that are written.
func (u *Unit) writeSame(t *Task, r *block.Request) Outcome {
	// The bits that are refused are ANCHOR, PBDATA, LBDATA and NDOB.
	const flagUnmap, flagsUnsupported = 1 << 3, 1<<4 | 1<<2 | 1<<1 | 1<<0
	e, flags := extentOf(&t.CDB)
	switch {
	case flags&(flagsProtect|flagsUnsupported) != 0:
		return t.fail(sense.InvalidField)
	case u.readOnly:
		return t.fail(sense.WriteProtected)
	case !u.holds(e):
		return t.fail(sense.OutOfRange)
	case e.count == 0 || e.count > maxRange>>u.shift:
		return t.fail(sense.InvalidField)
	}
	pattern, failure := t.parameters(1 << u.shift)
	if pattern == nil {
		return failure
	}
	done := min(t.Progress, e.count)
	r.Offset, r.FUA = (e.first+done)<<u.shift, u.writeThrough.Load()
	if isZero(pattern) && u.disk().Info().Zeroes {
		r.Op, r.Length, r.Unmap = block.WriteZeroes, (e.count-done)<<u.shift, flags&flagUnmap != 0
		return Submit
	}
	// The request names the guest's block many times, so the host needs no buffer.
	copies := min(e.count-done, max(patternBuffers/uint64(max(t.Buffers, 1)), 1), t.Part>>u.shift)
	r.Op = block.Write
	t.Data = Span{Bytes: uint64(len(pattern)), Copies: int(copies)}
	t.Next = (done + copies) % e.count
	return Submit
}

func isZero(p []byte) bool { return !slices.ContainsFunc(p, func(b byte) bool { return b != 0 }) }
