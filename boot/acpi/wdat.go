package acpi

import "time"

// Watchdog describes a countdown timer whose registers are ports of 32 bits.
type Watchdog struct {
	Control   uint16 // bit 0 is set while it runs
	Timeout   uint16 // the ticks of a countdown
	Countdown uint16 // the ticks that are left; a write begins a countdown
	Status    uint16 // bit 0 is set if it has expired, and cleared by writing it

	Tick                   time.Duration
	MinTimeout, MaxTimeout uint32
}

// wdatHeader follows the common header of the Watchdog Action Table (Microsoft, "Hardware Watchdog Timers
// Design Specification").
type wdatHeader struct {
	Length                uint32
	Segment               uint16
	Bus, Device, Function uint8
	_                     [3]byte
	Period                uint32 // milliseconds
	MaxCount, MinCount    uint32
	Flags                 uint8
	_                     [3]byte
	Entries               uint32
}

// wdatEntry is the register access that carries an action out.
type wdatEntry struct {
	Action, Instruction uint8
	_                   uint16
	Register            gas
	Value, Mask         uint32
}

// table makes the WDAT.
func (w *Watchdog) table() ([]byte, error) {
	const (
		reset, getCurrentCountdown, getCountdown, setCountdown = 1, 4, 5, 6
		getRunning, setRunning, getStopped, setStopped         = 8, 9, 10, 11
		getStatus, clearStatus                                 = 32, 33
		readValue, readCountdown, writeValue, writeCountdown   = 0, 1, 2, 3
		headerLength, notPCI, enabled, stoppedInSleep, all     = 32, 0xFF, 0x01, 0x80, 0xFFFF_FFFF
	)
	entry := func(action, instruction uint8, port uint16, value, mask uint32) wdatEntry {
		return wdatEntry{Action: action, Instruction: instruction, Register: ioRegister(uint64(port), 4, accessDWord), Value: value, Mask: mask}
	}
	entries := [...]wdatEntry{
		entry(reset, writeValue, w.Countdown, 1, 1),
		entry(getCurrentCountdown, readCountdown, w.Countdown, 0, all),
		entry(getCountdown, readCountdown, w.Timeout, 0, all),
		entry(setCountdown, writeCountdown, w.Timeout, 0, all),
		entry(getRunning, readValue, w.Control, 1, 1),
		entry(setRunning, writeValue, w.Control, 1, 1),
		entry(getStopped, readValue, w.Control, 0, 1),
		entry(setStopped, writeValue, w.Control, 0, 1),
		entry(getStatus, readValue, w.Status, 1, 1),
		entry(clearStatus, writeValue, w.Status, 1, 1),
	}
	return table("WDAT", 1, struct {
		Header  wdatHeader
		Entries [len(entries)]wdatEntry
	}{wdatHeader{
		Length: headerLength, Segment: notPCI, Bus: notPCI, Device: notPCI, Function: notPCI, Period: uint32(w.Tick.Milliseconds()),
		MaxCount: w.MaxTimeout, MinCount: w.MinTimeout, Flags: enabled | stoppedInSleep, Entries: uint32(len(entries)),
	}, entries})
}
