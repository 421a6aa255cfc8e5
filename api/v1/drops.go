package v1

import (
	"iter"
	"reflect"
	"strings"
)

// Drops counts dropped frames by reason.
type Drops struct {
	Malformed     uint64 `json:"malformed,omitempty" doc:"lengths, headers or offload fields are wrong"`
	TooLarge      uint64 `json:"too-large,omitempty" doc:"above the MTU"`
	VLAN          uint64 `json:"vlan-not-allowed,omitempty" doc:"a tag that is not in trunk, or two tags"`
	MAC           uint64 `json:"mac-not-allowed,omitempty" doc:"from an address that is neither mac nor in extra-macs"`
	MACInUse      uint64 `json:"mac-in-use,omitempty" doc:"from the address of another NIC or of the node"`
	MACLimit      uint64 `json:"mac-limit,omitempty" doc:"from a new address beyond the limit of a NIC"`
	IP            uint64 `json:"ip-not-allowed,omitempty" doc:"refused by addresses"`
	Rate          uint64 `json:"over-rate,omitempty" doc:"above rate"`
	LinkLocal     uint64 `json:"link-local,omitempty" doc:"spanning tree, LACP or LLDP, which no switch forwards"`
	Unreachable   uint64 `json:"unreachable,omitempty" doc:"between isolated NICs, or for the sender's own port"`
	StandbyUplink uint64 `json:"standby-uplink,omitempty" doc:"arrived on an uplink that is not in use"`
	NoBuffer      uint64 `json:"no-buffer,omitempty" doc:"the receiver's buffers are full"`
	NoReceiver    uint64 `json:"no-receiver,omitempty" doc:"the VM is paused, or no uplink has a link"`
	Disconnected  uint64 `json:"disconnected,omitempty" doc:"the NIC is disconnected"`
	Firewall      uint64 `json:"firewall,omitempty" doc:"refused by the NIC's firewall, or by the node's allowed-sources"`
}

// All yields the JSON name and the count of each reason that has occurred.
func (d Drops) All() iter.Seq2[string, uint64] { return countsOf(d) }

// countsOf yields the JSON name and value of each nonzero field in a struct of
// counters.
func countsOf(d any) iter.Seq2[string, uint64] {
	return func(yield func(string, uint64) bool) {
		for f, v := range reflect.ValueOf(d).Fields() {
			if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); v.Uint() != 0 && !yield(name, v.Uint()) {
				return
			}
		}
	}
}
