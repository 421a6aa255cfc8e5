package vmxnet3

import (
	"sync/atomic"

	"ringo/drivers/dma"
	"ringo/drivers/nicio"
)

// Layout of the page that the device reads its configuration from.
const (
	sharedSize    = 720
	rssAt         = 768
	rssSize       = 176
	queuesAt      = 1024 // the transmit queues, then the receive queues
	queueSize     = 256
	configSize    = queuesAt + 2*nicio.MaxQueues*queueSize
	driverVersion = 0x01000000
)

// shared is Linux's Vmxnet3_DriverShared.
type shared struct {
	magic, size           uint32
	version, guest        uint32
	revision, uptRevision uint32
	features              uint64
	driverData            uint64
	queuesAddr            uint64
	_                     uint32
	queuesLength          uint32
	mtu                   uint32
	maxRxBuffers          uint16
	txQueues, rxQueues    uint8
	_                     [16]byte

	autoMask, interrupts, eventInterrupt uint8
	moderation                           [25]uint8
	interruptControl                     atomic.Uint32
	_                                    [8]byte

	rxMode uint32
	_      [12]byte  // the multicast filter
	_      [512]byte // the VLAN filter, which is empty in promiscuous mode

	rssVersion, rssLength uint32
	rssAddr               uint64
	_                     [32]byte

	events atomic.Uint32
	_      [20]byte
}

// queueConfig is Linux's Vmxnet3_TxQueueDesc and Vmxnet3_RxQueueDesc. The second ring of a
// transmit queue is its data ring.
type queueConfig struct {
	// control is, in its lowest byte, whether a receive queue needs its producer registers written.
	control        atomic.Uint32
	_              [12]byte
	rings          [2]uint64
	completions    uint64
	driverData     uint64
	_              uint64
	ringSizes      [2]uint32
	completionSize uint32
	_              uint32
	interrupt      uint8
	_              uint8
	dataLength     uint16
	_              [180]byte
}

// rssConfig is Linux's UPT1_RSSConf.
type rssConfig struct {
	hashTypes, hashFunction uint16
	keySize, tableSize      uint16
	key                     [40]byte
	table                   [128]uint8
}

// noDriverData is the address of a driver's private data, if it shows none.
const noDriverData = ^uint64(0)

// configure writes the configuration for a device that has been reset.
func (c *card) configure() {
	s, pairs := c.shared, len(c.in)
	s.magic = sharedMagic
	s.size = sharedSize
	s.version = driverVersion
	s.revision = 1
	s.uptRevision = 1
	s.guest = guest64Bit | guestLinux<<2 // the type selects how frames are spread over buffers
	s.features, s.mtu, s.maxRxBuffers = featureRxChecksum, nicio.MaxMTU, maxRxBuffers
	s.driverData, s.queuesAddr, s.queuesLength = noDriverData, c.config.Addr+queuesAt, uint32(2*pairs*queueSize)
	s.txQueues, s.rxQueues = uint8(pairs), uint8(pairs)
	s.autoMask, s.interrupts, s.eventInterrupt = 0, uint8(c.interrupts), uint8(c.event.index)
	if c.autoMask {
		s.autoMask = 1
	}
	for i := range c.interrupts {
		s.moderation[i] = moderationAdaptive
	}
	s.interruptControl.Store(disableInterrupts)
	s.events.Store(0)
	s.rxMode = 0
	clear(c.config.Bytes[queuesAt:])
	for i := range pairs {
		c.out[i].configure(c.queueConfig(i))
		c.in[i].configure()
	}
	if pairs > 1 {
		c.configureRSS()
	}
}

func (c *card) queueConfig(i int) *queueConfig {
	return &dma.View[queueConfig](c.config.Bytes[queuesAt:])[i]
}

func (c *card) configureRSS() {
	r := &dma.View[rssConfig](c.config.Bytes[rssAt:])[0]
	*r = rssConfig{hashTypes: hashIPv4 | hashTCP4 | hashIPv6 | hashTCP6, hashFunction: hashToeplitz, key: nicio.RSSKey()}
	r.keySize, r.tableSize = uint16(len(r.key)), 32
	for i := range r.tableSize {
		r.table[i] = uint8(int(i) % len(c.in))
	}
	s := c.shared
	s.features |= featureRSS
	s.rssVersion, s.rssLength, s.rssAddr = 1, rssSize, c.config.Addr+rssAt
}
