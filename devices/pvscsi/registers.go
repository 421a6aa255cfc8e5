package pvscsi

import "ringo/devices"

// Registers.
const (
	regCommand       = 0x0000 // Linux: PVSCSI_REG_OFFSET_COMMAND
	regCommandData   = 0x0004 // Linux: PVSCSI_REG_OFFSET_COMMAND_DATA
	regCommandStatus = 0x0008 // Linux: PVSCSI_REG_OFFSET_COMMAND_STATUS
	regCauses        = 0x100C // Linux: PVSCSI_REG_OFFSET_INTR_STATUS
	regMask          = 0x2010 // Linux: PVSCSI_REG_OFFSET_INTR_MASK
	regKickOther     = 0x3014 // Linux: PVSCSI_REG_OFFSET_KICK_NON_RW_IO
	regKickTransfer  = 0x4018 // Linux: PVSCSI_REG_OFFSET_KICK_RW_IO

	barSize = 0x8000
)

// registers serves the BAR. Each register has 32 bits.
type registers struct{ *Adapter }

// Read implements devices.Handler.
func (a registers) Read(off uint64, p []byte) {
	var v uint32
	switch off {
	case regCommandStatus:
		a.commanding.Lock()
		v = a.command.status
		a.commanding.Unlock()
	case regCauses:
		a.mu.Lock()
		v = a.causes
		a.mu.Unlock()
	case regMask:
		a.mu.Lock()
		v = a.mask
		a.mu.Unlock()
	}
	devices.PutValue(p, uint64(v))
}

// Write implements devices.Handler.
func (a registers) Write(off uint64, p []byte) {
	v := uint32(devices.Value(p))
	switch off {
	case regKickTransfer, regKickOther:
		a.queue.Serve()
	case regCommand:
		a.beginCommand(v)
	case regCommandData:
		a.continueCommand(v)
	case regCauses:
		a.acknowledge(v)
	case regMask:
		a.setMask(v)
	}
}

func (a *Adapter) acknowledge(causes uint32) {
	a.mu.Lock()
	a.causes &^= causes
	a.signal(0)
	a.mu.Unlock()
	if a.full.Load() || a.bus.HasEvents() { // the rings have no doorbell for room
		a.queue.Later()
	}
}

func (a *Adapter) setMask(mask uint32) {
	a.mu.Lock()
	defer a.mu.Unlock()
	enabled := mask &^ a.mask
	a.mask = mask & allCauses
	a.signal(enabled)
}
