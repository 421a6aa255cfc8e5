package vmx

// This file is part of the loop in the nucleus. It invalidates L2's cached translations. L2 always runs with one host
// VPID, whichever VPID L1 has chosen. Translations under a shadow's root are dropped before the root's next use, not
// when they go stale.

import (
	"ringo/vcpu"
	"ringo/x86/vmcs"
)

// l2TLB records which of L2's translations are still valid on the CPU of vcpuHead.tlbOf. The zero value trusts none.
type l2TLB struct {
	roots [4]uint64 // EPT pointers without stale translations
	vpid  uint16    // L1's VPID that the linear translations belong to, or 0
}

func (n *nestedMem) l2VPID() uint64 { return uint64(n.vpid) + vcpu.MaxVCPUs }

// flushedL1 is called after useTLB has flushed. The causes of an INVEPT concern the shadows too. An INVVPID concerns L2
// only while L2 runs, when hv has changed L2's control registers.
func (n *nestedMem) flushedL1(onlyVPID bool) {
	if !onlyVPID {
		n.l2TLB = l2TLB{}
	} else if n.inL2() {
		n.l2TLB.vpid = 0
	}
}

// useL2TLB invalidates the translations that L2 must not use, before an entry.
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

// use reports whether the translations under an EPT pointer are valid. If they are not, the caller must drop them,
// since they count as valid from now on.
func (t *l2TLB) use(eptp uint64) bool {
	for _, root := range &t.roots {
		if root == eptp {
			return true
		}
	}
	t.roots = [...]uint64{eptp, t.roots[0], t.roots[1], t.roots[2]}
	return false
}

// followEPTP synchronizes stale shadows when an entry uses another EPT pointer. L1 owes no INVEPT on a processor that
// has not used the table since its last one. But all vCPUs share the shadow, which may hold what another vCPU has
// cached.
func (n *nestedMem) followEPTP() {
	if !n.v12.UsesEPT() || n.v12.EPTP == n.lastEPTP {
		return
	}
	n.lastEPTP = n.v12.EPTP
	if n.area.VMArea().Shadow.Stale.Load() != 0 {
		n.reason, n.l2TLB = reasonSync, l2TLB{vpid: n.l2TLB.vpid}
	}
}
