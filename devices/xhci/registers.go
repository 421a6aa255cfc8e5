package xhci

import (
	"time"

	"ringo/devices"
)

// Registers, by their offsets in the BAR.
const (
	regProtocols   = 0x20
	regCommand     = 0x40 // the operational registers begin here
	regStatus      = regCommand + 0x04
	regPageSize    = regCommand + 0x08
	regNotify      = regCommand + 0x14
	regCommandRing = regCommand + 0x18
	regContexts    = regCommand + 0x30
	regConfig      = regCommand + 0x38
	regPorts       = regCommand + 0x400
	portStride     = 0x10
	regFrameIndex  = 0x1000 // the runtime registers begin here
	regManagement  = regFrameIndex + 0x20
	regModeration  = regFrameIndex + 0x24
	regTableSize   = regFrameIndex + 0x28
	regTable       = regFrameIndex + 0x30
	regDequeue     = regFrameIndex + 0x38
	regDoorbells   = 0x2000
	barSize        = 0x4000
)

// capabilities are the registers before regCommand.
func (c *Controller) capabilities() [regCommand / 4]uint32 {
	n := uint32(c.sockets)
	return [...]uint32{
		0x0100<<16 | regCommand,
		2*n<<24 | 1<<8 | slots,
		0, 0,
		regProtocols/4<<16 | 1, // addresses have 64 bits
		regDoorbells, regFrameIndex, 0,
		// Supported Protocol: version and link, "USB ", number of ports and the first one.
		0x0200<<16 | 4<<8 | 2, 0x2042_5355, n<<8 | 1, 0,
		0x0300<<16 | 2, 0x2042_5355, n<<8 | (n + 1), 0,
	}
}

// USBCMD.
const (
	commandRun        = 1 << 0
	commandReset      = 1 << 1
	commandInterrupts = 1 << 2
	commandRestore    = 1 << 9
	commandWritable   = commandRun | commandInterrupts | 1<<3 | 1<<10 | 1<<11
)

// USBSTS.
const (
	statusHalted       = 1 << 0
	statusEvent        = 1 << 3
	statusPortChanged  = 1 << 4
	statusRestoreError = 1 << 10
	statusError        = 1 << 12
	statusClearable    = statusEvent | statusPortChanged | statusRestoreError
)

// CRCR.
const (
	ringCycle   = 1 << 0
	ringStop    = 1 << 1
	ringAbort   = 1 << 2
	ringRunning = 1 << 3
)

// registers serves the BAR. Only whole, aligned words can be written.
type registers struct{ *Controller }

func (r registers) Read(off uint64, p []byte) {
	r.lock()
	defer r.unlock()
	word := off &^ 3
	devices.PutValue(p, (uint64(r.load(word+4))<<32|uint64(r.load(word)))>>(8*(off&3)))
}

func (r registers) Write(off uint64, p []byte) {
	r.lock()
	defer r.unlock()
	for ; len(p) >= 4 && off&3 == 0; p, off = p[4:], off+4 {
		r.store(off, uint32(devices.Value(p[:4])))
	}
	if r.host != nil {
		r.host.review()
	}
}

// portAt is the number of the port whose PORTSC is at off; 0 if there is none.
func (r registers) portAt(off uint64) int {
	if i := (off - regPorts) / portStride; i < uint64(2*r.sockets) && off%portStride == 0 {
		return int(i) + 1
	}
	return 0
}

// half is the word of v that an offset names, and setHalf writes it.
func half(v, off uint64) uint32 { return uint32(v >> (8 * (off & 4))) }

func setHalf(v *uint64, off uint64, word uint32) {
	shift := 8 * (off & 4)
	*v = *v&^(0xFFFF_FFFF<<shift) | uint64(word)<<shift
}

func (r registers) load(off uint64) uint32 {
	if off < regCommand {
		return r.capabilities()[off/4]
	}
	if port := r.portAt(off); port != 0 {
		return r.ports[port-1]
	}
	switch off {
	case regCommand:
		return r.command
	case regStatus:
		return r.status
	case regPageSize:
		return 1
	case regNotify:
		return r.notify
	case regCommandRing:
		if r.commandsRun {
			return ringRunning
		}
	case regContexts, regContexts + 4:
		return half(r.contexts, off)
	case regConfig:
		return r.config
	case regFrameIndex:
		return uint32(r.clock.Now()/(125*time.Microsecond)) & 0x3FFF
	case regManagement:
		return r.management
	case regModeration:
		return r.moderation
	case regTableSize:
		return r.tableSize
	case regTable, regTable + 4:
		return half(r.table, off)
	case regDequeue, regDequeue + 4:
		return half(r.dequeue, off)
	}
	return 0
}

func (r registers) store(off uint64, v uint32) {
	if port := r.portAt(off); port != 0 {
		r.writePort(port, v)
		return
	}
	switch off {
	case regCommand:
		r.writeCommand(v)
	case regStatus:
		r.status &^= v & statusClearable
	case regNotify:
		r.notify = v & 0xFFFF
	case regCommandRing, regCommandRing + 4:
		r.writeCommandRing(off, v)
	case regContexts, regContexts + 4:
		setHalf(&r.contexts, off, v)
		r.contexts &^= 0x3F
	case regConfig:
		r.config = v & 0xFF
	case regManagement, regModeration, regTableSize, regTable, regTable + 4, regDequeue, regDequeue + 4:
		r.writeInterrupter(off, v)
	case regDoorbells:
		r.runCommands()
	default:
		if id := (off - regDoorbells) / 4; id <= slots {
			r.ring(uint8(id), uint8(v))
		}
	}
}

func (r registers) writeCommand(v uint32) {
	if v&commandReset != 0 {
		r.reset()
		return
	}
	if v&commandRestore != 0 { // it keeps no state over a suspend; drivers then reset it
		r.status |= statusRestoreError
	}
	changed := r.command ^ v
	r.command = v & commandWritable
	switch {
	case changed&commandRun == 0:
	case v&commandRun == 0:
		r.status, r.commandsRun = r.status|statusHalted, false
	default:
		r.status &^= statusHalted
		for i, v := range r.ports {
			if v&portChanges != 0 {
				r.portEvent(i + 1)
			}
		}
	}
	r.signal()
}

func (r registers) writeCommandRing(off uint64, v uint32) {
	low := off == regCommandRing
	switch {
	case !r.commandsRun:
		setHalf(&r.commands.at, off, v)
		r.commands.at &^= 0x3F
		if low {
			r.commands.cycle = v&ringCycle != 0
		}
	case low && v&(ringStop|ringAbort) != 0:
		r.post(trb{parameter: r.commands.at, status: codeRingStopped << 24, control: typeCommandEvent << typeShift})
		r.commandsRun = false
	}
}
