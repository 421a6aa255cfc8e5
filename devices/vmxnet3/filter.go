package vmxnet3

import (
	"ringo/devices"
	"ringo/memory"
	"ringo/network/ether"
	"ringo/network/packet"
)

// Bits of the receive mode.
const (
	modeUnicast     = 0x01 // Linux: VMXNET3_RXM_UCAST
	modeGroups      = 0x02 // Linux: VMXNET3_RXM_MCAST
	modeBroadcast   = 0x04 // Linux: VMXNET3_RXM_BCAST
	modeAllGroups   = 0x08 // Linux: VMXNET3_RXM_ALL_MULTI
	modePromiscuous = 0x10 // Linux: VMXNET3_RXM_PROMISC
)

const (
	macSize = len(ether.MAC{})
	// maxGroups bounds the list that each multicast frame is compared with. With a longer one, all groups pass.
	maxGroups = 64
)

// filter says which frames the driver wants.
type filter struct {
	mode   uint32
	count  uint16 // of the driver's groups
	groups [maxGroups * macSize]byte
	vlans  [4096 / 8]byte
}

func (f *filter) visit(v devices.Fields) {
	v.Visit("mode", &f.mode)
	v.Visit("group-count", &f.count)
	v.Bytes("groups", f.groups[:])
	v.Bytes("vlans", f.vlans[:])
}

func (f *filter) readGroups(c *configuration, space *memory.Space) error {
	f.count = le.Uint16(c[sharedGroupBytes:]) / uint16(macSize)
	if f.count > maxGroups {
		return nil
	}
	return space.ReadAt(f.groups[:int(f.count)*macSize], memory.GPA(le.Uint64(c[sharedGroups:])))
}

// accepts looks at the header of a frame for a NIC with an address.
func (f *filter) accepts(header []byte, own ether.MAC) bool {
	if f.mode&modePromiscuous != 0 {
		return true
	}
	if tci, tagged := tagOf(header); tagged {
		if vlan := tci & 0xFFF; vlan != 0 && f.vlans[vlan/8]>>(vlan%8)&1 == 0 {
			return false
		}
	}
	switch to := ether.MAC(header); {
	case !to.IsGroup():
		return f.mode&modeUnicast != 0 && to == own
	case to == ether.Broadcast:
		return f.mode&modeBroadcast != 0
	default:
		return f.mode&modeAllGroups != 0 || f.mode&modeGroups != 0 && f.hasGroup(to)
	}
}

func (f *filter) hasGroup(group ether.MAC) bool {
	if f.count > maxGroups {
		return true
	}
	for i := range int(f.count) {
		if ether.MAC(f.groups[i*macSize:]) == group {
			return true
		}
	}
	return false
}

// tagOf returns the tag control information of a frame.
func tagOf(frame []byte) (tci uint16, tagged bool) {
	if len(frame) < packet.HeaderSize+packet.TagSize || be.Uint16(frame[12:]) != packet.TypeVLAN {
		return 0, false
	}
	return be.Uint16(frame[14:]), true
}
