package scsi

import (
	"slices"

	"ringo/devices/scsi/sense"
	"ringo/storage/block"
)

// Operation codes.
const (
	opTestUnitReady      = 0x00 // Linux: TEST_UNIT_READY
	opRequestSense       = 0x03 // Linux: REQUEST_SENSE
	opRead6              = 0x08 // Linux: READ_6
	opWrite6             = 0x0A // Linux: WRITE_6
	opInquiry            = 0x12 // Linux: INQUIRY
	opModeSelect6        = 0x15 // Linux: MODE_SELECT
	opModeSense6         = 0x1A // Linux: MODE_SENSE
	opStartStop          = 0x1B // Linux: START_STOP
	opSendDiagnostic     = 0x1D // Linux: SEND_DIAGNOSTIC
	opPreventRemoval     = 0x1E // Linux: ALLOW_MEDIUM_REMOVAL
	opReadCapacity10     = 0x25 // Linux: READ_CAPACITY
	opRead10             = 0x28 // Linux: READ_10
	opWrite10            = 0x2A // Linux: WRITE_10
	opWriteAndVerify10   = 0x2E // Linux: WRITE_VERIFY
	opVerify10           = 0x2F // Linux: VERIFY
	opSynchronizeCache10 = 0x35 // Linux: SYNCHRONIZE_CACHE
	opWriteSame10        = 0x41 // Linux: WRITE_SAME
	opUnmap              = 0x42 // Linux: UNMAP
	opModeSelect10       = 0x55 // Linux: MODE_SELECT_10
	opModeSense10        = 0x5A // Linux: MODE_SENSE_10
	opRead16             = 0x88 // Linux: READ_16
	opWrite16            = 0x8A // Linux: WRITE_16
	opWriteAndVerify16   = 0x8E // Linux: WRITE_VERIFY_16
	opVerify16           = 0x8F // Linux: VERIFY_16
	opSynchronizeCache16 = 0x91 // Linux: SYNCHRONIZE_CACHE_16
	opWriteSame16        = 0x93 // Linux: WRITE_SAME_16
	opServiceActionIn    = 0x9E // Linux: SERVICE_ACTION_IN_16
	opReportLUNs         = 0xA0 // Linux: REPORT_LUNS
	opRead12             = 0xA8 // Linux: READ_12
	opWrite12            = 0xAA // Linux: WRITE_12
	opWriteAndVerify12   = 0xAE // Linux: WRITE_VERIFY_12
	opVerify12           = 0xAF // Linux: VERIFY_12
	opReadCD             = 0xBE // Linux: none
)

// Execute takes one step of a command for the unit at an address. For Submit it fills in r, except for the data's pieces
// and length. It may be called on several threads at once, each with its own Task.
func (b *Bus) Execute(a Address, t *Task, r *block.Request) Outcome {
	t.Result = Result{}
	r.Offset, r.Length = 0, 0
	r.FUA, r.Unmap = false, false
	u := b.find(a)
	if u == nil && !b.HasTarget(a.Target) {
		return NoTarget
	}
	switch t.CDB[0] { // a target answers these also for a unit that it lacks, and despite a unit attention
	case opInquiry:
		if u != nil {
			u.pending.And(^uint32(isUnknown))
		}
		return inquiry(u, t)
	case opReportLUNs:
		return b.reportLUNs(a.Target, t)
	case opRequestSense:
		return requestSense(u, t)
	}
	if u == nil || u.pending.Load()&isUnknown != 0 {
		return t.fail(sense.NoSuchUnit)
	}
	if u.pending.Load() != 0 && t.Progress == 0 {
		if attention := u.takeAttention(); attention != sense.None {
			return t.fail(attention)
		}
	}
	if u.drive != nil {
		return u.executeMMC(t, r)
	}
	t.Backend = u.backend.Load()
	switch t.CDB[0] {
	case opRead6, opRead10, opRead12, opRead16:
		return u.transfer(t, r, block.Read)
	case opWrite6, opWrite10, opWrite12, opWrite16:
		return u.transfer(t, r, block.Write)
	}
	return u.executeRare(t, r)
}

// executeRare has the commands of a disk other than reads and writes.
func (u *Unit) executeRare(t *Task, r *block.Request) Outcome {
	switch t.CDB[0] {
	case opTestUnitReady, opPreventRemoval:
		return Done
	case opSynchronizeCache10, opSynchronizeCache16:
		return u.synchronizeCache(t, r)
	case opUnmap:
		return u.unmap(t, r)
	case opWriteSame10, opWriteSame16:
		return u.writeSame(t, r)
	case opVerify10, opVerify12, opVerify16:
		return u.verify(t)
	case opWriteAndVerify10, opWriteAndVerify12, opWriteAndVerify16:
		return u.writeAndVerify(t, r)
	case opReadCapacity10:
		return u.readCapacity10(t)
	case opServiceActionIn:
		return u.readCapacity16(t)
	case opModeSense6, opModeSense10:
		return u.modeSense(t)
	case opModeSelect6, opModeSelect10:
		return u.modeSelect(t, r)
	case opStartStop:
		return startStop(t, r)
	case opSendDiagnostic:
		return sendDiagnostic(t)
	}
	return t.fail(sense.InvalidOpcode)
}

// requestSense has only unit attentions to report: the controllers return other sense data with a command's status.
func requestSense(u *Unit, t *Task) Outcome {
	const descriptorFormat = 1
	code := sense.NoSuchUnit
	if u != nil {
		code = u.takeAttention()
	}
	if t.CDB[1]&descriptorFormat != 0 {
		data := code.Descriptor()
		return t.answer(append(t.scratch[:0], data[:]...), int(t.CDB[4]))
	}
	data := code.Fixed()
	return t.answer(append(t.scratch[:0], data[:]...), int(t.CDB[4]))
}

// reportLUNs lists the units in the order in which they were added. Linux names its disks in the order of this list.
func (b *Bus) reportLUNs(target uint8, t *Task) Outcome {
	const wellKnownOnly, all, header = 1, 2, 8
	which := t.CDB[2]
	if which > all {
		return t.fail(sense.InvalidField)
	}
	data := append(t.scratch[:0], make([]byte, header)...)
	var room [MaxUnits]*Unit
	units := append(room[:0], b.all()...)
	slices.SortFunc(units, func(x, y *Unit) int { return x.rank - y.rank })
	for _, u := range units {
		if u.address.Target == target && which != wellKnownOnly {
			u.pending.And(^uint32(unitsChanged))
			data = append(data, 0, u.address.LUN, 0, 0, 0, 0, 0, 0)
		}
	}
	be.PutUint32(data, uint32(len(data)-header))
	return t.answer(data, int(be.Uint32(t.CDB[6:])))
}

// startStop flushes the cache for a stop. The disk stays ready, since no motor has to start again.
func startStop(t *Task, r *block.Request) Outcome {
	const start, noFlush = 1 << 0, 1 << 2
	if t.CDB[4]&(start|noFlush) != 0 {
		return Done
	}
	r.Op = block.Flush
	return Submit
}

// sendDiagnostic passes the default self-test, and knows no other.
func sendDiagnostic(t *Task) Outcome {
	if selfTestCode := t.CDB[1] >> 5; selfTestCode != 0 || be.Uint16(t.CDB[3:]) != 0 {
		return t.fail(sense.InvalidField)
	}
	return Done
}
