package vmx

// This file is part of the loop in the nucleus: L2's cached translations. L2 has one VPID, whichever L1
// has chosen. Translations under a shadow's root are dropped before its next use, not when they go stale.

import (
	"ringo/vcpu"
	"ringo/x86/vmcs"
)

// l2TLB is what is known of them, on the CPU of vcpuHead.tlbOf. The zero value trusts none.
type l2TLB struct {
	roots [4]uint64 // EPT pointers without stale translations
	vpid  uint16    // L1's VPID that the linear translations belong to, or 0
}

func (n *nestedMem) l2VPID() uint64 { return uint64(n.vpid) + vcpu.MaxVCPUs }

// flushedL1 follows useTLB's INVEPT, whose causes concern the shadows too, or its INVVPID. In L2 it is the
// owner's change of L2's control registers that has asked for that.
func (n *nestedMem) flushedL1(onlyVPID bool) {
	if !onlyVPID {
		n.l2TLB = l2TLB{}
	} else if n.inL2() {
		n.l2TLB.vpid = 0
	}
}

// useL2TLB makes the CPU's translations fit for an entry into L2.
func (n *nestedMem) useL2TLB() {
	t, vpid := &n.l2TLB, n.v12.VPID
	tagged := n.v12.Secondary()&vmcs.SecondaryVPID != 0
	if !tagged {
		vpid = 0
	}
	if (!tagged || t.vpid != vpid) && n.controls.secondary&vmcs.SecondaryVPID != 0 {
		if n.features&(featureINVVPIDSingle|featureINVVPIDAll) != 0 {
			n.dropVPID(n.l2VPID())
		} else {
			*t = l2TLB{}
		}
	}
	t.vpid = vpid
	if !t.use(n.eptpIn) {
		n.dropEPT(n.eptpIn)
	}
}

// use reports whether the translations under an EPT pointer are good. They count as good from now on.
func (t *l2TLB) use(eptp uint64) bool {
	for _, root := range &t.roots {
		if root == eptp {
			return true
		}
	}
	t.roots = [...]uint64{eptp, t.roots[0], t.roots[1], t.roots[2]}
	return false
}

// followEPTP is part of an entry. L1 owes no INVEPT on a processor that has not used its table since the last
// one, but the shadow may have what another vCPU has cached.
func (n *nestedMem) followEPTP() {
	if !n.v12.UsesEPT() || n.v12.EPTP == n.lastEPTP {
		return
	}
	n.lastEPTP = n.v12.EPTP
	if n.area.VMArea().Shadow.Stale.Load() != 0 {
		n.reason, n.l2TLB = reasonSync, l2TLB{vpid: n.l2TLB.vpid}
	}
}
