package memtarget

import "slices"

// I/O opcodes.
const (
	OpFlush       = 0x00
	OpWrite       = 0x01
	OpRead        = 0x02
	OpWriteZeroes = 0x08
	OpDataset     = 0x09

	opRegister = 0x0d
	opReport   = 0x0e
	opAcquire  = 0x11
	opRelease  = 0x15
)

const (
	zeroesLimit  = 6   // 4 KiB << 6
	discardLimit = 600 // blocks
)

func (m *command) executeIO() {
	t, p, opcode := m.conn.target, m.conn.port, m.entry[0]
	var status uint16
	if t.Inject != nil {
		status = t.Inject(opcode)
	}
	var data []byte
	switch reserves := slices.Contains([]byte{opRegister, opReport, opAcquire, opRelease}, opcode); {
	case status != 0:
	case m.dword(1) != 1:
		status = invalidNamespace
	case p.state > NonOptimized:
		status = anaInaccessible
	case reserves && t.NoReservations:
		status = invalidOpcode
	case opcode == opReport:
		if status, data = m.reserve(); data != nil && t.ShortReports {
			m.length = min(m.length, len(data))
		}
	case reserves:
		t.queued = append(t.queued, m)
		t.runQueued()
		return
	case opcode != OpRead && !t.mayWrite(m.conn.controller.host):
		status = conflict
	case opcode == OpWrite && t.stallNext:
		t.stallNext, t.stalled = false, m
		return
	default:
		p.commands[opcode]++
		status, data = m.access()
	}
	if data != nil {
		m.reply(data)
	} else {
		m.complete(status, 0)
	}
}

// access executes a command of the NVM command set.
func (m *command) access() (status uint16, data []byte) {
	t, opcode := m.conn.target, m.entry[0]
	first, blocks := le.Uint64(m.entry[40:]), int(uint16(m.dword(12)))+1
	switch {
	case opcode == OpFlush:
		return 0, nil
	case opcode == OpDataset:
		if m.dword(10) != 0 || m.dword(11) != 4 || len(m.data) != 16 || le.Uint32(m.data[4:]) > discardLimit {
			return invalidField, nil
		}
		first, blocks = le.Uint64(m.data[8:]), int(le.Uint32(m.data[4:]))
	case opcode != OpWriteZeroes && opcode > OpRead:
		return invalidOpcode, nil
	case opcode == OpWriteZeroes && blocks*t.Sector > 4096<<zeroesLimit, opcode <= OpRead && blocks*t.Sector != m.length:
		return invalidField, nil
	case m.dword(12)&(1<<30) != 0:
		m.conn.port.fua++
	}
	if size := uint64(len(t.data) / t.Sector); first > size || uint64(blocks) > size-first {
		return outOfRange, nil
	}
	part := t.data[int(first)*t.Sector:][:blocks*t.Sector]
	switch opcode {
	case OpRead:
		return 0, part
	case OpWrite:
		copy(part, m.data)
	default:
		clear(part)
	}
	return 0, nil
}
