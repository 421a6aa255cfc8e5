package vmxnet3

import (
	"errors"

	"ringo/memory"
)

// Commands. The others set what this NIC lacks, or ask for what it answers with 0.
const (
	cmdActivate      = 0xCAFE0000 // Linux: VMXNET3_CMD_ACTIVATE_DEV
	cmdQuiesce       = 0xCAFE0001 // Linux: VMXNET3_CMD_QUIESCE_DEV
	cmdReset         = 0xCAFE0002 // Linux: VMXNET3_CMD_RESET_DEV
	cmdUpdateMode    = 0xCAFE0003 // Linux: VMXNET3_CMD_UPDATE_RX_MODE
	cmdUpdateGroups  = 0xCAFE0004 // Linux: VMXNET3_CMD_UPDATE_MAC_FILTERS
	cmdUpdateVLANs   = 0xCAFE0005 // Linux: VMXNET3_CMD_UPDATE_VLAN_FILTERS
	cmdUpdateFeature = 0xCAFE0009 // Linux: VMXNET3_CMD_UPDATE_FEATURE
	cmdGetStatistics = 0xF00D0001 // Linux: VMXNET3_CMD_GET_STATS
	cmdGetLink       = 0xF00D0002 // Linux: VMXNET3_CMD_GET_LINK
	cmdGetMACLow     = 0xF00D0003 // Linux: VMXNET3_CMD_GET_PERM_MAC_LO
	cmdGetMACHigh    = 0xF00D0004 // Linux: VMXNET3_CMD_GET_PERM_MAC_HI
	cmdGetIDLow      = 0xF00D0005 // Linux: VMXNET3_CMD_GET_DID_LO
	cmdGetIDHigh     = 0xF00D0006 // Linux: VMXNET3_CMD_GET_DID_HI
)

// Fields of the driver's configuration, which Linux calls Vmxnet3_DriverShared.
const (
	sharedGuest          = 12
	sharedFeatures       = 24
	sharedQueueTable     = 40
	sharedTxQueues       = 62
	sharedRxQueues       = 63
	sharedAutoMask       = 80
	sharedEventInterrupt = 82
	sharedMode           = 120
	sharedGroupBytes     = 124
	sharedGroups         = 128
	sharedVLANs          = 136
	sharedEvents         = 696

	sharedMagic = 0xBABEFEE1 // Linux: VMXNET3_REV1_MAGIC
)

// Fields of a queue's description. Those of the transmit queues come first in the table.
const (
	queueRings          = 16 // two addresses
	queueCompletions    = 32
	queueRingSizes      = 56 // two sizes
	queueCompletionSize = 64
	queueInterrupt      = 72
	queueCounters       = 88
	queueSize           = 256
)

// Features that the driver can turn on.
const (
	featureChecksum = 1 << 0 // Linux: UPT1_F_RXCSUM
	featureUntag    = 1 << 2 // Linux: UPT1_F_RXVLAN
)

// speed is what the driver is told, in Mbit/s. It limits nothing.
const speed = 10_000

var errConfiguration = errors.New("the driver's configuration is not valid")

// configuration is a copy of the driver's.
type configuration [sharedEvents]byte

// command carries out a command, and leaves its result for the driver. turn is held.
func (n *NIC) command(code uint32) {
	var err error
	switch code {
	case cmdActivate:
		err = n.activate()
	case cmdUpdateMode, cmdUpdateGroups, cmdUpdateVLANs, cmdUpdateFeature:
		err = n.update(code)
	case cmdGetStatistics:
		err = n.writeCounters()
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.result = 0
	mac := &n.cfg.MAC
	switch {
	case err != nil:
		n.result = 1
	case code == cmdQuiesce || code == cmdReset:
		n.deactivate()
	case code == cmdGetLink && n.plugged:
		n.result = speed<<16 | 1
	case code == cmdGetMACLow:
		n.result = le.Uint32(mac[:])
	case code == cmdGetMACHigh:
		n.result = uint32(le.Uint16(mac[4:]))
	case code == cmdGetIDLow:
		n.result = deviceID
	case code == cmdGetIDHigh:
		n.result = 1 // the revision
	}
}

func (n *NIC) readConfiguration(c *configuration) error {
	if !n.function.Master() {
		return errConfiguration
	}
	if err := n.cfg.Memory.ReadAt(c[:], memory.GPA(n.shared)); err != nil {
		return err
	}
	if le.Uint32(c[:]) != sharedMagic {
		return errConfiguration
	}
	return nil
}

func (n *NIC) activate() error {
	const guestWindows = 2
	var c configuration
	if err := n.readConfiguration(&c); err != nil {
		return err
	}
	s := session{
		active: true, features: le.Uint64(c[sharedFeatures:]), headsOnly: c[sharedGuest]>>2&0xF == guestWindows,
		queueTable: le.Uint64(c[sharedQueueTable:]), txQueues: c[sharedTxQueues], rxQueues: c[sharedRxQueues],
		autoMask: c[sharedAutoMask] != 0, eventInterrupt: c[sharedEventInterrupt],
	}
	s.filter.mode = le.Uint32(c[sharedMode:])
	copy(s.filter.vlans[:], c[sharedVLANs:])
	if n.active || s.txQueues == 0 || s.rxQueues == 0 || !s.isSound() {
		return errConfiguration
	}
	if err := errors.Join(n.readQueues(&s), s.filter.readGroups(&c, n.cfg.Memory)); err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	s.masked = n.masked
	n.session = s
	return nil
}

// readQueues reads all transmit queues, and the first receive queue.
func (n *NIC) readQueues(s *session) error {
	var d [queueCounters]byte
	ringAt := func(address, size int) ring {
		return ring{base: le.Uint64(d[address:]), size: uint16(min(le.Uint32(d[size:]), maxCompletionSize+1)), generation: 1}
	}
	for i := range s.txQueues + 1 {
		if err := n.cfg.Memory.ReadAt(d[:], s.description(i)); err != nil {
			return err
		}
		first, completions := ringAt(queueRings, queueRingSizes), ringAt(queueCompletions, queueCompletionSize)
		switch {
		case first.size == 0 || completions.size == 0:
			return errConfiguration
		case i < s.txQueues:
			s.txRings[i] = txQueue{first, completions, d[queueInterrupt]}
		default:
			s.rxRings = rxQueue{[2]ring{first, ringAt(queueRings+8, queueRingSizes+4)}, completions, d[queueInterrupt]}
		}
	}
	if !s.isSound() {
		return errConfiguration
	}
	return nil
}

// description returns the address of an entry of the queues' table.
func (s *session) description(i uint8) memory.GPA {
	return memory.GPA(s.queueTable + uint64(i)*queueSize)
}

// update reads one part of the configuration again. The others may be stale: Linux frees its list of groups after the
// command that has read it.
func (n *NIC) update(code uint32) error {
	if !n.active {
		return nil
	}
	var c configuration
	if err := n.readConfiguration(&c); err != nil {
		return err
	}
	features, f := n.features, n.filter
	switch code {
	case cmdUpdateFeature:
		features = le.Uint64(c[sharedFeatures:])
	case cmdUpdateMode:
		f.mode = le.Uint32(c[sharedMode:])
	case cmdUpdateVLANs:
		copy(f.vlans[:], c[sharedVLANs:])
	case cmdUpdateGroups:
		if err := f.readGroups(&c, n.cfg.Memory); err != nil {
			return err
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.features, n.filter = features, f
	return nil
}
