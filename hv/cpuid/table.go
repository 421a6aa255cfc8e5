package cpuid

import (
	"fmt"

	"ringo/vcpu"
	"ringo/x86"
)

// Leaves that bound what the guest is shown.
const (
	maxBasicLeaf = x86.CPUIDXSAVE
	maxExtLeaf   = x86.CPUIDExtFeatures2
)

// table collects the answers of one vCPU.
type table struct{ entries []vcpu.CPUIDEntry }

// any appends a leaf whose answer does not depend on ECX.
func (t *table) any(leaf uint32, r registers) { t.add(leaf, 0, 0, r) }

// sub appends one sub-leaf.
func (t *table) sub(leaf, subleaf uint32, r registers) { t.add(leaf, subleaf, 1, r) }

func (t *table) add(leaf, subleaf, match uint32, r registers) {
	t.entries = append(t.entries, vcpu.CPUIDEntry{
		Leaf: leaf, Subleaf: subleaf, Match: match,
		EAX: r[x86.EAX], EBX: r[x86.EBX], ECX: r[x86.ECX], EDX: r[x86.EDX],
	})
}

// slow appends one sub-leaf that Go answers, because it depends on XCR0, which
// a guest can change without an exit on some processors.
func (t *table) slow(leaf, subleaf uint32, r registers) {
	t.sub(leaf, subleaf, r)
	t.entries[len(t.entries)-1].Slow = 1
}

// Table is what vCPU number id answers, but for what Live adds: the fast path
// adds the bits that mirror CR4 by itself, and leaves the entries marked Slow
// to Go. A leaf that is not in the table answers zeros.
func (p *Policy) Table(id uint32) ([]vcpu.CPUIDEntry, error) {
	t := &table{}
	p.basicLeaves(t, p.cfg.Cores.APICID(id))
	p.topologyLeaves(t, p.cfg.Cores.APICID(id))
	p.xsaveLeaves(t)
	p.hypervisorLeaves(t)
	p.extendedLeaves(t, id)
	if len(t.entries) > vcpu.CPUIDEntries {
		return nil, fmt.Errorf("CPUID of vCPU %d has %d entries; the table holds %d", id, len(t.entries), vcpu.CPUIDEntries)
	}
	return t.entries, nil
}

// basicLeaves appends leaves 0 to 7. id is the APIC ID.
func (p *Policy) basicLeaves(t *table, id uint32) {
	v := p.hostLeaf(x86.CPUIDVendor, 0)
	v[x86.EAX] = maxBasicLeaf
	t.any(x86.CPUIDVendor, v)

	r := p.hostLeaf(x86.CPUIDVersion, 0)
	t.any(x86.CPUIDVersion, registers{
		r[x86.EAX],
		r[x86.EBX]&clflushSizeMask | min(p.cores(), logicalNumMax)<<logicalNumShift | id<<logicalIDShift,
		p.features(x86.CPUIDVersion, 0, x86.ECX),
		p.features(x86.CPUIDVersion, 0, x86.EDX) | p.ifMulticore(x86.CPUID1EDXHTT),
	})
	if !p.AMD() {
		t.any(x86.CPUIDCaches2, p.hostLeaf(x86.CPUIDCaches2, 0))
		p.cacheLeaves(t, x86.CPUIDCaches4)
	}
	t.any(x86.CPUIDThermal, registers{p.features(x86.CPUIDThermal, 0, x86.EAX), 0, 0, 0})
	s1 := p.features(x86.CPUIDFeatures, 1, x86.EAX)
	s2 := p.features(x86.CPUIDFeatures, 2, x86.EDX)
	last := uint32(1)
	if s2 != 0 {
		last = 2
	}
	t.sub(x86.CPUIDFeatures, 0, registers{
		last,
		p.features(x86.CPUIDFeatures, 0, x86.EBX),
		p.features(x86.CPUIDFeatures, 0, x86.ECX),
		p.features(x86.CPUIDFeatures, 0, x86.EDX),
	})
	t.sub(x86.CPUIDFeatures, 1, registers{s1, 0, 0, 0})
	if s2 != 0 {
		t.sub(x86.CPUIDFeatures, 2, registers{0, 0, 0, s2})
	}
}

// ifMulticore gives bits to a guest with more than one core in a socket.
func (p *Policy) ifMulticore(bits uint32) uint32 {
	if p.cores() > 1 {
		return bits
	}
	return 0
}

// extendedLeaves appends leaves 8000_0000H and up.
func (p *Policy) extendedLeaves(t *table, id uint32) {
	last := min(p.maxExt, maxExtLeaf)
	if p.Has("svm") {
		last = max(last, x86.CPUIDSVM)
	}
	if last < x86.CPUIDExtFeatures {
		return
	}
	v := p.hostLeaf(x86.CPUIDExtVendor, 0)
	v[x86.EAX] = last
	t.any(x86.CPUIDExtVendor, v)
	p.extendedFeatures(t)
	for l := uint32(x86.CPUIDBrand0); l <= min(last, x86.CPUIDL2Cache); l++ {
		t.any(l, p.hostLeaf(l, 0))
	}
	if last >= x86.CPUIDPower {
		t.any(x86.CPUIDPower, registers{0, 0, 0, p.features(x86.CPUIDPower, 0, x86.EDX)})
	}
	if last >= x86.CPUIDAddressSizes {
		p.addressSizes(t)
	}
	if p.Has("svm") {
		t.any(x86.CPUIDSVM, registers{svmRevision, vcpu.NestedASIDs, 0, p.features(x86.CPUIDSVM, 0, x86.EDX)})
	}
	if p.Has("topoext") && last >= x86.CPUIDProcTopology {
		p.cacheLeaves(t, x86.CPUIDCacheTopology)
		socket, core := p.cfg.Cores.Place(id) // each socket is one node
		t.any(x86.CPUIDProcTopology, registers{p.cfg.Cores.APICID(id), core & nodesOneIDMask, socket & nodesOneIDMask, 0})
	}
	if last >= x86.CPUIDExtFeatures2 {
		t.any(x86.CPUIDExtFeatures2, registers{
			p.features(x86.CPUIDExtFeatures2, 0, x86.EAX), 0, p.features(x86.CPUIDExtFeatures2, 0, x86.ECX), 0,
		})
	}
}

func (p *Policy) extendedFeatures(t *table) {
	r := p.hostLeaf(x86.CPUIDExtFeatures, 0)
	edx := p.features(x86.CPUIDExtFeatures, 0, x86.EDX)
	// What is hidden in leaf 1 is hidden in its repetition too.
	edx &= p.features(x86.CPUIDVersion, 0, x86.EDX) | ^uint32(commonEDX)
	ecx := p.features(x86.CPUIDExtFeatures, 0, x86.ECX)
	if p.cfg.HyperV {
		// Windows demands PREFETCHW, which every processor with nested paging executes.
		f, _ := x86.FindFeature("3dnowprefetch")
		ecx |= f.Mask
	}
	eax := uint32(0)
	if p.AMD() {
		eax = r[x86.EAX]
		ecx |= p.ifMulticore(x86.CPUID80000001ECXCmpLegacy)
	}
	t.any(x86.CPUIDExtFeatures, registers{eax, 0, ecx, edx})
}

// addressSizes appends leaf 8000_0008H with the guest's number of cores.
func (p *Policy) addressSizes(t *table) {
	r := p.hostLeaf(x86.CPUIDAddressSizes, 0)
	ecx := uint32(0)
	if p.AMD() {
		ecx = (p.cores()-1)&extSizeNCMask | p.coreBits()<<extSizeIDShift
	}
	// GuestTable fills bits 23:16.
	eax := r[x86.EAX]&0xFF00 | uint32(p.PhysAddrBits())
	if p.Has("svm") { // which hides la57
		eax = x86.LinearBits4<<8 | eax&0xFF
	}
	t.any(x86.CPUIDAddressSizes, registers{eax, p.features(x86.CPUIDAddressSizes, 0, x86.EBX), ecx, 0})
}

// PhysAddrBits is the width of a guest-physical address.
func (p *Policy) PhysAddrBits() uint8 {
	const before8 = 36 // of processors that do not have leaf 8000_0008H
	w := uint8(p.hostLeaf(x86.CPUIDAddressSizes, 0)[x86.EAX])
	if w == 0 {
		w = before8
	}
	if p.cfg.PhysAddrBits != 0 {
		w = min(w, p.cfg.PhysAddrBits)
	}
	return w
}

// stage2Bits is the width of the addresses that four levels of stage-2 tables translate.
const stage2Bits = 48

// UsableAddrBits is the width of the guest-physical addresses at which RAM and devices can be.
func (p *Policy) UsableAddrBits() uint8 { return min(p.PhysAddrBits(), stage2Bits) }

// GuestTable is what a vCPU reads: Table, and in bits 23:16 of leaf 8000_0008H EAX the
// usable width, if that is less than MAXPHYADDR.
//
// Snapshots and migrations carry Table, because earlier releases refuse any other value
// there. A guest that moves to one of them reads 0 again, when its BARs have been placed.
func (p *Policy) GuestTable(id uint32) ([]vcpu.CPUIDEntry, error) {
	t, err := p.Table(id)
	for i := range t {
		if t[i].Leaf == x86.CPUIDAddressSizes && p.UsableAddrBits() < p.PhysAddrBits() {
			t[i].EAX |= uint32(p.UsableAddrBits()) << 16
		}
	}
	return t, err
}
