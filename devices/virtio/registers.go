package virtio

import (
	"encoding/binary"

	"ringo/devices"
)

// The common configuration (section 4.1.4.3 "Common configuration structure
// layout").
const (
	regDeviceFeatureSelect = 0x00
	regDeviceFeature       = 0x04
	regDriverFeatureSelect = 0x08
	regDriverFeature       = 0x0C
	regConfigVector        = 0x10
	regNumQueues           = 0x12
	regDeviceStatus        = 0x14
	regConfigGeneration    = 0x15
	regQueueSelect         = 0x16
	regQueueSize           = 0x18
	regQueueVector         = 0x1A
	regQueueEnable         = 0x1C
	regQueueNotifyOff      = 0x1E
	regQueueDesc           = 0x20
	regQueueDriver         = 0x28
	regQueueDevice         = 0x30
	regQueueNotifyData     = 0x38
	regQueueReset          = 0x3A
	commonSize             = 0x3C
)

// Device status.
const (
	StatusAcknowledge = 1
	StatusDriver      = 2
	StatusDriverOK    = 4
	StatusFeaturesOK  = 8
	StatusNeedsReset  = 64
	StatusFailed      = 128
	statusDrivers     = StatusAcknowledge | StatusDriver | StatusDriverOK | StatusFeaturesOK | StatusFailed
)

// registers are the common configuration's registers that belong to no queue.
type registers struct {
	deviceSelect, driverSelect uint32
	driverFeatures             uint64
	status                     uint8
	queue                      uint16
}

// readCommon serves a load from the common configuration.
func (d *Device) readCommon(off uint64, p []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.finish()
	var b [commonSize + 8]byte
	put16 := func(reg int, v uint16) { binary.LittleEndian.PutUint16(b[reg:], v) }
	put32 := func(reg int, v uint32) { binary.LittleEndian.PutUint32(b[reg:], v) }
	r := &d.regs
	put32(regDeviceFeatureSelect, r.deviceSelect)
	put32(regDeviceFeature, half(d.offered, r.deviceSelect))
	put32(regDriverFeatureSelect, r.driverSelect)
	put32(regDriverFeature, half(r.driverFeatures, r.driverSelect))
	put16(regConfigVector, uint16(d.vector.Load()))
	put16(regNumQueues, uint16(len(d.queues)))
	b[regDeviceStatus] = d.status()
	b[regConfigGeneration] = uint8(d.generation.Load())
	put16(regQueueSelect, r.queue)
	if int(r.queue) < len(d.queues) {
		q := &d.queues[r.queue].regs
		put16(regQueueSize, q.size)
		put16(regQueueVector, uint16(d.queues[r.queue].vector.Load()))
		put16(regQueueEnable, flag(q.enabled))
		put16(regQueueNotifyOff, r.queue)
		for i, a := range [3]uint64{q.desc, q.driver, q.used} {
			binary.LittleEndian.PutUint64(b[regQueueDesc+8*i:], a)
		}
		put16(regQueueNotifyData, r.queue)
		put16(regQueueReset, flag(q.resetting))
	}
	clear(p)
	if off < commonSize {
		copy(p, b[off:])
	}
}

func flag(b bool) uint16 {
	if b {
		return 1
	}
	return 0
}

// half is one of the two 32-bit words of feature bits; those behind are zero.
func half(features uint64, n uint32) uint32 {
	if n > 1 {
		return 0
	}
	return uint32(features >> (32 * n))
}

// status is the device status as the driver reads it. mu is held.
func (d *Device) status() uint8 {
	if d.broken.Load() {
		return d.regs.status | StatusNeedsReset
	}
	return d.regs.status
}

// writeCommon serves a store, and the queues if the driver has become ready with
// it: what it notified before had no effect.
func (d *Device) writeCommon(off uint64, p []byte) {
	was := d.running.Load()
	d.writeRegister(off, p)
	if !was && d.running.Load() {
		d.tellChange()
		d.serveAll()
	}
}

// writeRegister has no effect while a reset is under way.
func (d *Device) writeRegister(off uint64, p []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.finish()
	if d.resetting {
		return
	}
	v, r := devices.Value(p), &d.regs
	switch off {
	case regDeviceFeatureSelect:
		r.deviceSelect = uint32(v)
	case regDriverFeatureSelect:
		r.driverSelect = uint32(v)
	case regDriverFeature:
		if r.driverSelect < 2 && r.status&StatusFeaturesOK == 0 {
			shift := 32 * r.driverSelect
			r.driverFeatures = r.driverFeatures&^(0xFFFF_FFFF<<shift) | uint64(uint32(v))<<shift
		}
	case regConfigVector:
		d.vector.Store(d.checkVector(v))
	case regDeviceStatus:
		d.setStatus(uint8(v))
	case regQueueSelect:
		r.queue = uint16(v)
	default:
		if int(r.queue) < len(d.queues) {
			d.writeQueue(&d.queues[r.queue], off, p)
		}
	}
}

// checkVector is the vector, or noVector if there is none of that number.
func (d *Device) checkVector(v uint64) uint32 {
	if v >= uint64(d.function.Vectors) {
		return noVector
	}
	return uint32(v)
}

// writeQueue serves a store to the registers of the selected queue. Size and
// addresses stand once the queue is enabled.
func (d *Device) writeQueue(q *Queue, off uint64, p []byte) {
	g, v := &q.regs, devices.Value(p)
	switch off {
	case regQueueVector:
		q.vector.Store(d.checkVector(v))
	case regQueueReset:
		if v == 1 && d.Features()&FeatureRingReset != 0 && g.enabled {
			q.detach()
			g.resetting = true
			d.finish()
		}
	case regQueueEnable:
		if v == 1 && !g.enabled && !g.resetting && d.regs.status&StatusFeaturesOK != 0 {
			d.enable(q)
		}
	}
	if g.enabled || g.resetting {
		return
	}
	if off == regQueueSize && q.validSize(uint16(v), d.Features()) {
		g.size = uint16(v)
	}
	switch off &^ 4 {
	case regQueueDesc:
		patch(&g.desc, off&4, p)
	case regQueueDriver:
		patch(&g.driver, off&4, p)
	case regQueueDevice:
		patch(&g.used, off&4, p)
	}
}

// patch stores p into a register of 64 bits, off bytes behind its start.
func patch(r *uint64, off uint64, p []byte) {
	var b [16]byte
	binary.LittleEndian.PutUint64(b[:], *r)
	copy(b[off:], p)
	*r = binary.LittleEndian.Uint64(b[:])
}

// enable puts a queue to work. mu is held.
func (d *Device) enable(q *Queue) {
	q.regs.enabled = true
	r, in, out, err := q.open(&q.regs, d.Features())
	if err != nil {
		d.fail(err)
		return
	}
	q.attach(r, in, out)
}

// setStatus is a store to the device status. A driver sets bits one by one, and
// clears all with 0.
func (d *Device) setStatus(v uint8) {
	r := &d.regs
	if v == 0 {
		d.reset()
		return
	}
	now := v & statusDrivers &^ r.status
	if now&StatusFeaturesOK != 0 && (r.driverFeatures&^d.offered != 0 || r.driverFeatures&FeatureVersion1 == 0) {
		now &^= StatusFeaturesOK
	}
	r.status |= now
	if now&StatusFeaturesOK != 0 {
		d.features.Store(r.driverFeatures)
	}
	switch {
	case now&StatusDriverOK == 0:
	case r.status&StatusFeaturesOK == 0:
		d.fail(errFeatures)
	default:
		d.model.Ready()
		d.run()
	}
}

// run lets the queues be served if nothing speaks against it. mu is held.
func (d *Device) run() {
	d.running.Store(d.regs.status&StatusDriverOK != 0 && !d.paused && !d.resetting && !d.broken.Load())
	if d.broken.Load() { // meanwhile
		d.running.Store(false)
	}
}
