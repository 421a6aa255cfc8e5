package cases

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
)

// The VLANs of nodesTrunk. Each has the subnet 192.168.VLAN.0/24.
const (
	managementVLAN = 10
	heartbeatVLAN  = 20
	storageVLAN    = 30
	guestVLAN      = 40
)

// switchMAC is the switch's own address, in all VLANs.
const switchMAC = "02:00:00:0b:ff:ff"

// trunkFrames judges the frames on the cables of nodesTrunk. It parses them without Ringo's packages.
type trunkFrames struct {
	mu     sync.Mutex
	vlanOf map[string]int // by source MAC address
	bytes  map[string]int // by kind of traffic
	faults map[string]int
}

func newTrunkFrames() *trunkFrames {
	return &trunkFrames{vlanOf: map[string]int{}, bytes: map[string]int{}, faults: map[string]int{}}
}

func word(b []byte, at int) int { return int(binary.BigEndian.Uint16(b[at:])) }

// record checks and counts one frame.
func (t *trunkFrames) record(frame []byte) {
	const tagged, lacp, lldp, ipv4, arp = 0x8100, 0x8809, 0x88cc, 0x0800, 0x0806
	t.mu.Lock()
	defer t.mu.Unlock()
	size, frame := len(frame), append(frame[:min(len(frame), 128):min(len(frame), 128)], make([]byte, 128)...)
	source := net.HardwareAddr(frame[6:12]).String()
	if kind := word(frame, 12); kind != tagged {
		if kind != lacp && kind != lldp {
			t.fault("%s sends the EtherType %#x without a tag", source, kind)
		}
		return
	}
	vlan, priority, body := word(frame, 14)&0xfff, word(frame, 14)>>13, frame[18:]
	if !slices.Contains([]int{managementVLAN, heartbeatVLAN, storageVLAN, guestVLAN}, vlan) {
		t.fault("%s sends in VLAN %d", source, vlan)
	}
	if first, seen := t.vlanOf[source]; !seen {
		t.vlanOf[source] = vlan
	} else if first != vlan && source != switchMAC {
		t.fault("%s sends in VLAN %d and in VLAN %d", source, first, vlan)
	}
	switch word(frame, 16) {
	case arp:
		t.checkAddresses(vlan, body[14:18], body[24:28])
	case ipv4:
		t.checkAddresses(vlan, body[12:16], body[16:20])
		t.checkService(vlan, priority, size, body)
	}
}

func (t *trunkFrames) fault(format string, args ...any) { t.faults[fmt.Sprintf(format, args...)]++ }

// checkAddresses records a fault for each address that appears outside its
// subnet's VLAN.
func (t *trunkFrames) checkAddresses(vlan int, addresses ...net.IP) {
	for _, a := range addresses {
		if a[0] == 192 && int(a[2]) != vlan {
			t.fault("%s is in VLAN %d", a, vlan)
		}
	}
}

// checkService checks that each service stays in the VLAN of its role, and that
// only the cluster's messages have a priority.
func (t *trunkFrames) checkService(vlan, priority, size int, ip []byte) {
	const tcp, udp = 6, 17
	transport := ip[4*int(ip[0]&15):]
	uses := func(protocol byte, low, high int) bool {
		return ip[9] == protocol && slices.ContainsFunc([]int{word(transport, 0), word(transport, 2)}, func(p int) bool { return low <= p && p <= high })
	}
	kind, wantVLAN, wantPriority := "", 0, 0
	switch bulk := uses(tcp, 10000, 15999); {
	case uses(udp, 7443, 7443):
		kind, wantVLAN, wantPriority = "heartbeats", heartbeatVLAN, 6
	case uses(tcp, 7443, 7443) && !bulk && word(ip, 2) > 100: // a reset or a handshake has no connection that marks it
		kind, wantVLAN, wantPriority = "cluster log", heartbeatVLAN, 6
	case uses(tcp, 3260, 3261):
		kind, wantVLAN = "iSCSI", storageVLAN
	case uses(tcp, 443, 443) && bulk:
		kind, wantVLAN = "migration", storageVLAN
	case uses(tcp, 443, 443) && vlan != storageVLAN: // in the storage VLAN, a check may connect to the port for migrations
		kind, wantVLAN = "management", managementVLAN
	case uses(tcp, 7000, 7000):
		kind, wantVLAN = "guest", guestVLAN
	default:
		return
	}
	t.bytes[kind] += size
	if size > 9000 {
		t.bytes["jumbo frames of "+kind] += size
	}
	if vlan != wantVLAN || priority != wantPriority {
		t.fault("%s: in VLAN %d with the priority %d", kind, vlan, priority)
	}
}

// verdict returns an error for each fault, and for each kind of traffic that
// should have been seen but was not.
func (t *trunkFrames) verdict() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	var errs []error
	for _, text := range slices.Sorted(maps.Keys(t.faults)) {
		errs = append(errs, fmt.Errorf("%d frames: %s", t.faults[text], text))
	}
	for _, kind := range []string{"heartbeats", "cluster log", "iSCSI", "migration", "jumbo frames of migration", "management", "guest"} {
		if t.bytes[kind] == 0 {
			errs = append(errs, fmt.Errorf("the cables have carried no %s, only these bytes: %v", kind, t.bytes))
		}
	}
	return errors.Join(errs...)
}
