package svm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/nucleus"
	"ringo/vcpu"
	"ringo/x86"
)

func TestL1InheritsNoUndefinedStateAtShutdown(t *testing.T) {
	const undefined = 0xDEAD000
	r := newNestedRig(t)
	r.vmcb.Control.intercepts()[ExitShutdown/64] |= 1 << (ExitShutdown % 64)
	r.vmrun()
	require.NotNil(t, r.entered())
	s := &r.c.vmcb.Save
	s.CR3, s.CR2, s.GPAT = undefined, undefined, undefined
	require.True(t, r.exits(ExitShutdown, 0))
	require.NotContains(t, []uint64{s.CR3, s.CR2, s.GPAT}, uint64(undefined))
}

// Without SVME_ADDR_CHK the processor compares RAX with the host's reserved ranges before the intercept.
func TestL1SurvivesAddressCheckOfOlderProcessors(t *testing.T) {
	r := newNestedRig(t)
	require.True(t, r.c.vmcb.Control.intercepts().has(ExitExcp+x86.VectorGP))
	for code, enters := range map[string]bool{"\x0F\x01\xD8": true, "\x0F\x30": false} { // VMRUN and WRMSR
		r.reset()
		copy(r.ramAt(l1RIP), code)
		r.c.setCR0(x86.CR0PE) // the code needs no page table
		r.c.vmcb.Save.RAX, r.c.vmcb.Control.ExitCode = l1VMCB, uint64(ExitExcp+x86.VectorGP)
		r.c.event, r.c.again = 0, 0
		r.c.handle()
		require.False(t, r.v.resolve(new(vcpu.Exit)))
		if r.c.again != 0 {
			r.c.handle()
		}
		require.Equal(t, enters, r.c.inL2)
		require.Equal(t, !enters, eventVector(r.c.event) == x86.VectorGP)
	}
}

// Both arrive while the vCPU is descheduled. A start-up IPI that overtakes its INIT is lost.
func TestINITAndSIPIWaitForGIFTogether(t *testing.T) {
	r := newNestedRig(t)
	r.c.setGIF(false)
	r.c.area.Request.Or(vcpu.RequestINIT | vcpu.RequestSIPI)
	var got []reason
	for i := range 8 {
		if i == 4 {
			r.c.setGIF(true)
		}
		if v, stop := r.c.prepare(); stop && v == nucleus.VerdictExit && r.c.reason != reasonAgain {
			got = append(got, r.c.reason)
			r.c.area.Activity = uint32(x86.ActivityWaitSIPI)
		}
	}
	require.Equal(t, []reason{reasonINIT, reasonSIPI}, got)
}
