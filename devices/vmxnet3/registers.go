package vmxnet3

import (
	"ringo/devices"
	"ringo/internal/locked"
)

const barSize = 4096

// Registers of BAR 0. Each interrupt or queue has its own, a stride after the one before.
const (
	regMask       = 0x000 // Linux: VMXNET3_REG_IMR
	regTxProducer = 0x600 // Linux: VMXNET3_REG_TXPROD
	regRxProducer = 0x800 // Linux: VMXNET3_REG_RXPROD
	stride        = 8     // Linux: VMXNET3_REG_ALIGN
)

// Registers of BAR 1.
const (
	regRevision    = 0x00 // Linux: VMXNET3_REG_VRRS
	regUPTRevision = 0x08 // Linux: VMXNET3_REG_UVRS
	regSharedLow   = 0x10 // Linux: VMXNET3_REG_DSAL
	regSharedHigh  = 0x18 // Linux: VMXNET3_REG_DSAH
	regCommand     = 0x20 // Linux: VMXNET3_REG_CMD
	regMACLow      = 0x28 // Linux: VMXNET3_REG_MACL
	regMACHigh     = 0x30 // Linux: VMXNET3_REG_MACH
	regCause       = 0x38 // Linux: VMXNET3_REG_ICR
	regEvents      = 0x40 // Linux: VMXNET3_REG_ECR
)

// doorbells serves BAR 0.
type doorbells struct{ *NIC }

// Read implements devices.Handler.
func (n doorbells) Read(off uint64, p []byte) {
	var v uint32
	if i := (off - regMask) / stride; i < maxInterrupts {
		v = locked.Get(&n.mu, func() uint32 { return n.masked >> i & 1 })
	}
	devices.PutValue(p, uint64(v))
}

// Write implements devices.Handler. The producers' values are ignored: the descriptors' generation bits say the same.
//
// Drivers do not announce new receive buffers. They unmask an interrupt after adding them, so each write here also serves
// the frames that wait.
func (n doorbells) Write(off uint64, p []byte) {
	switch {
	case off < regMask+maxInterrupts*stride:
		n.setMask(uint8((off-regMask)/stride), p[0]&1 != 0)
	case off >= regTxProducer && off < regTxProducer+maxTxQueues*stride:
		n.kick(uint8((off - regTxProducer) / stride))
	case off < regRxProducer:
		return
	}
	n.drain(false)
}

// registers serves BAR 1.
type registers struct{ *NIC }

// Read implements devices.Handler.
func (n registers) Read(off uint64, p []byte) {
	const onlyRevision1 = 1
	n.mu.Lock()
	defer n.mu.Unlock()
	var v uint32
	switch off {
	case regRevision, regUPTRevision:
		v = onlyRevision1
	case regCommand:
		v = n.result
	case regMACLow:
		v = le.Uint32(n.mac[:])
	case regMACHigh:
		v = uint32(le.Uint16(n.mac[4:]))
	case regEvents:
		v = n.events
	case regCause:
		if n.asserted {
			v = 1
		}
		n.setPin(false)
	}
	devices.PutValue(p, uint64(v))
}

// Write implements devices.Handler.
func (n registers) Write(off uint64, p []byte) {
	n.turn.Lock()
	defer n.turn.Unlock()
	v := uint32(devices.Value(p))
	switch off {
	case regCommand:
		n.command(v)
	case regEvents:
		n.setEvents(n.events &^ v)
	default:
		n.store(off, v)
	}
}

func (n *NIC) store(reg uint64, v uint32) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch reg {
	case regSharedLow:
		n.shared = n.shared&^0xFFFF_FFFF | uint64(v)
	case regSharedHigh:
		n.shared = n.shared&0xFFFF_FFFF | uint64(v)<<32
	case regMACLow:
		le.PutUint32(n.mac[:], v)
	case regMACHigh:
		le.PutUint16(n.mac[4:], uint16(v))
	}
}
