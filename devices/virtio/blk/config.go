package blk

import (
	"encoding/binary"
	"math/bits"

	"ringo/storage/block"
)

// Feature bits (section 5.2.3 "Feature bits").
const (
	featureSizeMax     = 1 << 1
	featureSegMax      = 1 << 2
	featureReadOnly    = 1 << 5
	featureBlockSize   = 1 << 6
	featureFlush       = 1 << 9
	featureTopology    = 1 << 10
	featureConfigWCE   = 1 << 11
	featureMultiqueue  = 1 << 12
	featureDiscard     = 1 << 13
	featureWriteZeroes = 1 << 14
)

// FeaturesV1 is the first set of features, which never changes: see virtio.TransportV1.
const FeaturesV1 = featureSizeMax | featureSegMax | featureReadOnly | featureBlockSize | featureFlush | featureTopology |
	featureConfigWCE | featureMultiqueue | featureDiscard | featureWriteZeroes

// supported are the features that the device implements.
const supported = FeaturesV1

// features returns the subset of allowed that a device offers. The disk decides on read-only, discard
// and write zeroes.
func features(allowed uint64, i *block.Info) uint64 {
	f := allowed & supported
	for _, x := range []struct {
		bit uint64
		on  bool
	}{
		{featureReadOnly, i.ReadOnly}, {featureDiscard, i.Discard && !i.ReadOnly},
		{featureWriteZeroes, i.Zeroes && !i.ReadOnly},
	} {
		if !x.on {
			f &^= x.bit
		}
	}
	return f
}

// The configuration (section 5.2.4 "Device configuration layout").
const (
	configCapacity      = 0x00
	configSizeMax       = 0x08
	configSegMax        = 0x0C
	configBlockSize     = 0x14
	configTopology      = 0x18
	configWriteback     = 0x20
	configNumQueues     = 0x22
	configDiscard       = 0x24 // sectors, segments, alignment
	configWriteZeroes   = 0x30 // sectors, segments
	configZeroesMayFree = 0x38
	configSize          = 0x3C
)

// Limits that the driver is told.
const (
	sectorSize = 512 // of the protocol, whatever the disk has
	queueSize  = 256
	segMax     = 126     // pieces of data in a request
	sizeMax    = 1 << 20 // bytes of a piece
	rangeMax   = 1 << 18 // sectors to discard or to zero

	batchMax = 64 << 20 // bytes, after which the rest has to wait
	partMax  = 2 << 20  // bytes of a request that are pinned and submitted at a time
)

// ReadConfig reads the disk's current configuration.
func (m *model) ReadConfig(p []byte) {
	i := m.disk.Info()
	put := func(reg int, v uint32) { binary.LittleEndian.PutUint32(p[reg:], v) }
	binary.LittleEndian.PutUint64(p[configCapacity:], i.Size/sectorSize)
	put(configSizeMax, sizeMax)
	put(configSegMax, segMax)
	put(configBlockSize, i.Sector)
	perPhysical := max(i.Physical, i.Sector) / i.Sector
	p[configTopology] = uint8(bits.Len32(perPhysical) - 1)
	binary.LittleEndian.PutUint16(p[configTopology+2:], uint16(perPhysical)) // min_io_size
	if m.writeback.Load() {
		p[configWriteback] = 1
	}
	binary.LittleEndian.PutUint16(p[configNumQueues:], uint16(len(m.queues)))
	put(configDiscard, rangeMax)
	put(configDiscard+4, 1)
	put(configDiscard+8, i.Sector/sectorSize)
	put(configWriteZeroes, rangeMax)
	put(configWriteZeroes+4, 1)
	p[configZeroesMayFree] = 1
}

// WriteConfig turns the write cache on or off.
func (m *model) WriteConfig(off uint64, p []byte) {
	if off == configWriteback && m.device.Features()&featureConfigWCE != 0 {
		m.writeback.Store(p[0] != 0)
	}
}
