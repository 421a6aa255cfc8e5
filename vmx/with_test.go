package vmx

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/x86/emulator"
	"ringo/x86/vmcs"
)

// newer are the capability MSRs of a processor with posted interrupts.
func newer() map[uint32]uint64 {
	m := skylakeMSRs()
	m[vmcs.MSRPinBased] |= vmcs.PinPostedInterrupts << 32
	m[vmcs.MSRTruePinBased] |= vmcs.PinPostedInterrupts << 32
	return m
}

// asked makes a backend as New does.
func asked(msrs map[uint32]uint64, o Options) (*Backend, error) {
	b, err := newBackend(skylakeCPUID, reader(msrs), o.absent(false))
	if err == nil {
		err = b.grants(o.With)
	}
	return b, err
}

func TestParseWith(t *testing.T) {
	names, err := ParseWith("posted-interrupts")
	require.NoError(t, err)
	require.Equal(t, []string{"process posted interrupts"}, names)
	for _, bad := range []string{"", "ept", "posted-interrupts,"} {
		_, err := ParseWith(bad)
		require.ErrorIs(t, err, ErrUnknownFeature, bad)
		require.ErrorContains(t, err, "there are posted-interrupts", bad)
	}
}

// TestWithPosted: posted interrupts are used where they are there and asked for,
// and the control is on only while the processor serves the APIC.
func TestWithPosted(t *testing.T) {
	with := Options{With: []string{"process posted interrupts"}}
	b, err := asked(newer(), Options{})
	require.NoError(t, err)
	require.Zero(t, b.features&featurePosted, "not by default")
	require.Zero(t, b.cpu.controls.pin&vmcs.PinPostedInterrupts)
	require.NotContains(t, b.Caps().Features, "posted interrupts")
	b, err = asked(newer(), with)
	require.NoError(t, err)
	require.NotZero(t, b.features&featurePosted)
	require.Contains(t, b.Caps().Features, "posted interrupts")
	require.Zero(t, b.cpu.controls.start().pin&vmcs.PinPostedInterrupts)
	require.NotZero(t, b.cpu.controls.start().exit&vmcs.ExitAcknowledgeInterrupt)
}

func TestVirtualDeliveryUnderHypervisor(t *testing.T) {
	delivers := func(nested bool, with ...string) bool {
		o := Options{With: with}
		b, err := newBackend(skylakeCPUID, reader(newer()), o.absent(nested))
		require.NoError(t, err)
		require.NoError(t, b.grants(with))
		return b.Caps().VirtualAPIC
	}
	require.True(t, delivers(false))
	require.False(t, delivers(true))
	require.True(t, delivers(true, "virtual-interrupt delivery"))
	require.True(t, delivers(true, "process posted interrupts"))
}

// TestWithRefused: the error names each control that is missed, and says what to
// do.
func TestWithRefused(t *testing.T) {
	with := []string{"process posted interrupts"}
	for _, missing := range []string{
		"process posted interrupts", "acknowledge interrupt on exit", "virtualize x2APIC mode",
		"APIC-register virtualization", "virtual-interrupt delivery",
	} {
		_, err := asked(newer(), Options{With: with, Without: []string{missing}})
		require.ErrorIs(t, err, ErrNoControl)
		require.ErrorContains(t, err, "with=posted-interrupts needs ")
		require.ErrorContains(t, err, `control "`+missing+`" (bit mask 0x`)
		require.ErrorContains(t, err, "leave it out")
	}
	_, err := asked(skylakeMSRs(), Options{With: with})
	require.EqualError(t, err, `with=posted-interrupts needs pin-based VM-execution control "process posted interrupts" `+
		`(bit mask 0x80); leave it out: `+ErrNoControl.Error())
	m := newer()
	m[vmcs.MSRBasic] = m[vmcs.MSRBasic]&^vmcs.BasicRevision | emulator.BochsRevision
	_, err = asked(m, Options{With: with})
	require.ErrorContains(t, err, "Bochs")
}
