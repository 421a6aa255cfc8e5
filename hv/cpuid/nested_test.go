package cpuid

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/x86"
)

var (
	offerSVM = []string{"svm", "npt", "nrip_save", "flushbyasid"}
	offerVMX = []string{"vmx", "vmx_ept", "vmx_vpid"}
)

func TestNested(t *testing.T) {
	p := policy(t, amdZen(), Config{})
	require.Nil(t, p.Nested())
	require.Zero(t, lookup(t, p, 0, x86.CPUIDSVM, 0))
	require.True(t, p.Has("la57"))

	p = policy(t, amdZen(), Config{Nested: offerSVM, Hide: []string{"nrip_save"}})
	require.Equal(t, []string{"svm", "npt", "flushbyasid"}, p.Nested())
	require.Equal(t, registers{1, 32768, 0, 1<<0 | 1<<6}, lookup(t, p, 0, x86.CPUIDSVM, 0))
	require.Equal(t, []bool{true, false, false}, []bool{p.Has("svm"), p.Has("vmx"), p.Has("la57")})

	p = policy(t, intelCore(), Config{Nested: offerVMX, Hide: []string{"vmx_vpid"}})
	require.Equal(t, []string{"vmx", "vmx_ept"}, p.Nested())
	require.Equal(t, []bool{false, true, true}, []bool{p.Has("svm"), p.Has("vmx"), p.Has("la57")})
}

func TestNestedOnABaseline(t *testing.T) {
	b, _ := Level("x86-64-v3")
	on := func(m machine, offer []string) (*Policy, error) {
		return NewFrozen(m.cpuid, Config{VCPUs: 1, Nested: offer}, b)
	}
	p, err := on(amdZen(), offerSVM)
	require.NoError(t, err)
	require.True(t, p.AMD() && !p.Foreign(), "the level's vendor gives way to the host's")
	require.Equal(t, offerSVM, p.Nested())
	require.EqualValues(t, x86.CPUIDSVM, lookup(t, p, 0, x86.CPUIDExtVendor, 0)[x86.EAX])

	b.Nested = offerSVM[:3]
	p, err = on(amdZen(), offerSVM)
	require.NoError(t, err)
	require.Equal(t, b.Nested, p.Nested())
	_, err = on(amdZen(), offerSVM[:2])
	require.ErrorContains(t, err, "lacks nrip_save")
	_, err = on(intelCore(), offerVMX)
	require.ErrorContains(t, err, "the guest has seen AMD-V, and the host has VT-x")
}

func TestEnlightenedVMCS(t *testing.T) {
	leaves := func(offer []string) []uint32 {
		p := policy(t, intelCore(), Config{HyperV: true, Hypercalls: true, Nested: offer})
		eax := func(leaf uint32) uint32 { return lookup(t, p, 0, leaf, 0)[x86.EAX] }
		return []uint32{eax(0x4000_0000), eax(0x4000_0004) & (1 << 14), eax(0x4000_000A)}
	}
	require.Equal(t, []uint32{0x4000_0005, 0, 0}, leaves(nil))
	require.Equal(t, []uint32{0x4000_000A, 1 << 14, 0x101}, leaves(offerVMX))
}

func TestAHypervisorSeesNoXSAVECWithoutXSAVES(t *testing.T) {
	const together = x86.CPUIDDS1EAXXSAVEC | x86.CPUIDDS1EAXXGETBV1 | x86.CPUIDDS1EAXXSAVES
	seen := func(m machine, offer []string) uint32 {
		return lookup(t, policy(t, m, Config{Nested: offer}), 0, x86.CPUIDXSAVE, 1)[x86.EAX] & together
	}
	require.NotZero(t, seen(intelCore(), nil))
	require.Zero(t, seen(intelCore(), offerVMX))
	require.Zero(t, seen(amdZen(), offerSVM))
}
