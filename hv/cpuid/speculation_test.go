package cpuid

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/vcpu"
	"ringo/x86"
)

// without takes all bits of speculation from a machine's leaves, and gives back some.
func without(m machine, intel, amd uint32) machine {
	r := m[key{7, 0}]
	m[key{7, 0}] = registers{r[0], r[1], r[2], intel}
	r = m[key{0x80000008, 0}]
	m[key{0x80000008, 0}] = registers{r[0], amd, r[2], r[3]}
	r = m[key{0x80000021, 0}]
	m[key{0x80000021, 0}] = registers{r[0] &^ x86.CPUID80000021EAXSRSONo, r[1], r[2], r[3]}
	return m
}

// TestSpeculationInBothLeaves: guests find what the host has where either vendor names it.
func TestSpeculationInBothLeaves(t *testing.T) {
	const ibrs, ibpb = x86.CPUID80000008EBXIBRS, x86.CPUID80000008EBXIBPB
	for _, c := range []struct {
		m    machine
		want []string
		bits uint64
	}{
		{without(intelCore(), 0, 0), nil, 0},
		{without(intelCore(), x86.CPUID7EDXSpecCtrl, 0), []string{"spec_ctrl", "ibpb", "ibrs"}, x86.SpecCtrlIBRS},
		{without(intelCore(), x86.CPUID7EDXSTIBP|x86.CPUID7EDXSSBD|x86.CPUID7EDXL1DFlush, 0),
			[]string{"intel_stibp", "flush_l1d", "ssbd", "stibp", "amd_ssbd"}, x86.SpecCtrlSTIBP | x86.SpecCtrlSSBD},
		{without(amdZen(), 0, ibpb), []string{"ibpb"}, 0},
		{without(amdZen(), 0, ibpb|ibrs|x86.CPUID80000008EBXPSFD), []string{"spec_ctrl", "ibpb", "ibrs", "psfd"}, x86.SpecCtrlIBRS | x86.SpecCtrlPSFD},
	} {
		p := policy(t, c.m, Config{ArchCapabilities: 1})
		var got []string
		for _, n := range p.Names() {
			for _, s := range speculation {
				if n == s {
					got = append(got, n)
				}
			}
		}
		require.Equal(t, c.want, got)
		require.Equal(t, c.bits, p.SpecCtrlBits())
		require.Equal(t, p.Has("ibpb"), p.HasBarrier())
		_, ok := p.ArchCapabilities()
		require.False(t, ok)
	}
}

// TestImmunities: a guest reads what this build knows, less what is hidden, and only from a
// processor that says that it has the register.
func TestImmunities(t *testing.T) {
	const rdclNo, ibrsAll, tsxCtrl = 1 << 0, 1 << 1, 1 << 7
	p := policy(t, intelCore(), Config{ArchCapabilities: rdclNo | ibrsAll | tsxCtrl, Hide: []string{"ibrs_all"}})
	v, ok := p.ArchCapabilities()
	require.True(t, ok)
	require.EqualValues(t, rdclNo, v)
	require.True(t, p.Has("rdcl_no"))
	require.False(t, p.Has("mds_no"))
	_, ok = policy(t, amdZen(), Config{ArchCapabilities: rdclNo}).ArchCapabilities()
	require.False(t, ok, "no AMD processor has it")

	b, err := OfferOf(intelServer().cpuid, Config{ArchCapabilities: rdclNo | ibrsAll})
	require.NoError(t, err)
	require.Subset(t, b.Features, []string{"arch_capabilities", "rdcl_no", "ibrs_all", "spec_ctrl", "ibpb", "ssbd"})
	f := frozen(t, intelServer(), Config{ArchCapabilities: ^uint64(0)}, b)
	v, ok = f.ArchCapabilities()
	require.True(t, ok)
	require.EqualValues(t, rdclNo|ibrsAll|mayPredict, v, "the baseline's, on a host that has more")
	_, err = NewFrozen(intelServer().cpuid, Config{VCPUs: 1, ArchCapabilities: rdclNo}, b)
	require.ErrorContains(t, err, "this host lacks ibrs_all")
	b.Vendor = AMD
	_, err = NewFrozen(intelServer().cpuid, Config{VCPUs: 1, ArchCapabilities: ^uint64(0)}, b)
	require.ErrorContains(t, err, "only a guest that is told Intel can have it")

	shared := both(t, Intel)
	require.Subset(t, shared.Features, []string{"spec_ctrl", "ibpb", "ibrs", "stibp", "ssbd"})
	require.NotContains(t, shared.Features, "arch_capabilities")
}

// TestForSnapshot: a guest of a build that hid all of this goes on without it, and no other
// feature is hidden from a guest for the asking.
func TestForSnapshot(t *testing.T) {
	table := func(p *Policy) []vcpu.CPUIDEntry {
		entries, err := p.Table(0)
		require.NoError(t, err)
		return entries
	}
	here := policy(t, intelServer(), Config{TSCHz: 1e9, ArchCapabilities: 1})
	all := slices.Concat(shownSince...)
	old := table(policy(t, intelServer(), Config{TSCHz: 1e9, Hide: all}))
	require.Error(t, Compare(old, table(here)))
	p, err := here.ForSnapshot(old)
	require.NoError(t, err)
	require.NoError(t, Compare(old, table(p)))
	require.Zero(t, p.SpecCtrlBits())

	p, err = here.ForSnapshot(table(here))
	require.NoError(t, err)
	require.Same(t, here, p)
	some := table(policy(t, intelServer(), Config{TSCHz: 1e9, ArchCapabilities: 1, Hide: []string{"ssbd", "amd_ssbd", "virt_ssbd"}}))
	p, err = here.ForSnapshot(some)
	require.NoError(t, err)
	require.ErrorContains(t, Compare(some, table(p)), "has not seen: ssbd, amd_ssbd")
	less := table(policy(t, intelServer(), Config{TSCHz: 1e9, Hide: append([]string{"aes"}, all...)}))
	p, err = here.ForSnapshot(less)
	require.NoError(t, err)
	require.ErrorContains(t, Compare(less, table(p)), "has not seen: aes")
}

// TestForSnapshotOfLaterBuilds: a guest that knows the first part of what this file shows, and
// nothing of the second, keeps just that.
func TestForSnapshotOfLaterBuilds(t *testing.T) {
	m := amdZen()
	r := m[key{0x80000021, 0}]
	m[key{0x80000021, 0}] = registers{r[0] | x86.CPUID80000021EAXVERWClear | x86.CPUID80000021EAXAutomaticIBRS, 0, x86.CPUID80000021ECXTSASQNo, 0}
	here := policy(t, m, Config{TSCHz: 1e9})
	require.True(t, here.Has("verw_clear") && here.Has("autoibrs") && here.Has("tsa_sq_no") && here.Has("ibpb"))
	old, err := policy(t, m, Config{TSCHz: 1e9, Hide: shownSince[1]}).Table(0)
	require.NoError(t, err)
	p, err := here.ForSnapshot(old)
	require.NoError(t, err)
	got, err := p.Table(0)
	require.NoError(t, err)
	require.NoError(t, Compare(old, got))
	require.True(t, p.Has("ibpb"))
}

// TestVirtual: VIRT_SPEC_CTRL is for guests without SPEC_CTRL's own bit, and every host that
// has either offers it to those that move.
func TestVirtual(t *testing.T) {
	naples := without(amdZen(), 0, x86.CPUID80000008EBXIBPB)
	milan := without(amdZen(), 0, x86.CPUID80000008EBXIBPB|x86.CPUID80000008EBXSSBD)
	hidden := []string{"ssbd", "amd_ssbd"} // where SPEC_CTRL is the host's alone
	for _, c := range []struct {
		m    machine
		cfg  Config
		want bool
	}{
		{naples, Config{}, false},
		{naples, Config{Add: []string{virtual}}, true},
		{milan, Config{}, false},
		{milan, Config{Hide: hidden}, true},
	} {
		require.Equal(t, c.want, policy(t, c.m, c.cfg).HasVirtual())
	}
	a, err := OfferOf(naples.cpuid, Config{Add: []string{virtual}})
	require.NoError(t, err)
	b, err := OfferOf(milan.cpuid, Config{})
	require.NoError(t, err)
	require.Contains(t, b.Features, "amd_ssbd")
	both := Common([]Baseline{a, b})
	require.Contains(t, both.Features, virtual)
	require.True(t, frozen(t, milan, Config{}, both).HasVirtual())
	require.True(t, frozen(t, naples, Config{Add: []string{virtual}}, both).HasVirtual())
	require.False(t, frozen(t, milan, Config{}, b).HasVirtual(), "its guests have SPEC_CTRL")
}

// TestIntelControls: guests have what later processors add to SPEC_CTRL, each bit where CPUID
// names it, and a sub-leaf that the host does not have says nothing.
func TestIntelControls(t *testing.T) {
	m := without(intelCore(), x86.CPUID7EDXSpecCtrl, 0)
	m[key{7, 2}] = registers{0, 0, 0, x86.CPUID7S2EDXBHICtrl | x86.CPUID7S2EDXRRSBACtrl | 1<<6}
	r := m[key{7, 0}]
	m[key{7, 0}] = registers{1, r[1], r[2], r[3]}
	p := policy(t, m, Config{})
	require.EqualValues(t, x86.SpecCtrlIBRS, p.SpecCtrlBits())
	require.Equal(t, registers{}, lookup(t, p, 0, 7, 2))
	m[key{7, 0}] = registers{2, r[1], r[2], r[3]}
	p = policy(t, m, Config{})
	require.EqualValues(t, x86.SpecCtrlIBRS|x86.SpecCtrlRRSBA|x86.SpecCtrlBHIDisS, p.SpecCtrlBits())
	require.Equal(t, registers{0, 0, 0, x86.CPUID7S2EDXBHICtrl | x86.CPUID7S2EDXRRSBACtrl}, lookup(t, p, 0, 7, 2))
	require.EqualValues(t, 2, lookup(t, p, 0, 7, 0)[x86.EAX])
	b, err := OfferOf(m.cpuid, Config{})
	require.NoError(t, err)
	require.True(t, frozen(t, m, Config{}, b).Has("bhi_ctrl"))
	b.Vendor = AMD
	_, err = NewFrozen(m.cpuid, Config{VCPUs: 1}, b)
	require.ErrorContains(t, err, "only a guest that is told Intel can have it")
}

// TestMayPredict: two bits tell of a flaw. Guests that move are told of it wherever they are,
// and can go where it is not.
func TestMayPredict(t *testing.T) {
	const rdclNo, mdsNo, rrsba = 1 << 0, 1 << 5, 1 << 19
	m := intelServer()
	a, err := OfferOf(m.cpuid, Config{ArchCapabilities: rdclNo | rrsba})
	require.NoError(t, err)
	require.NotContains(t, a.Features, "rrsba")
	b, err := OfferOf(m.cpuid, Config{ArchCapabilities: mdsNo})
	require.NoError(t, err)
	v, ok := frozen(t, m, Config{ArchCapabilities: mdsNo}, Common([]Baseline{a, b})).ArchCapabilities()
	require.True(t, ok)
	require.EqualValues(t, mayPredict, v, "the two have nothing else in common")
	offer := a
	a.Features = append(a.Features, "rrsba") // as older builds wrote it
	frozen(t, m, Config{ArchCapabilities: rdclNo}, a)
	require.Empty(t, offer.Takes(a))

	p := policy(t, m, Config{ArchCapabilities: rdclNo})
	require.Zero(t, p.Lost(rdclNo|rrsba))
	require.EqualValues(t, mdsNo, p.Lost(rdclNo|mdsNo))
}
