package apic_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86/posted"
)

var there = posted.TargetOf(0xF2, 1, true)

// inDescriptor takes what is requested in the descriptor, as the processor does.
func inDescriptor(a *vcpu.Area) (vectors []uint8) {
	a.Descriptor.Clear()
	for i := range uint32(8) {
		for w, v := a.Descriptor.Take(i), 32*i; w != 0; w, v = w>>1, v+1 {
			if w&1 != 0 {
				vectors = append(vectors, uint8(v))
			}
		}
	}
	return vectors
}

// TestPost: an edge-triggered interrupt goes through an open descriptor, and
// every other by the loop.
func TestPost(t *testing.T) {
	vm := newVM(t, 2, true)
	a := vm.CPU[1]
	send := func(vector uint8, level bool) {
		apic.Deliver(vm.Shared, apic.Message{Dest: 1, Vector: vector, Level: level}, vm.Wake)
	}
	send(0x41, false)
	require.Empty(t, inDescriptor(a), "closed")
	requested, _ := apic.Gather(a)
	require.EqualValues(t, 0x41, requested)

	apic.Admit(a, there)
	send(0x51, false)
	require.True(t, apic.Notifiable(a))
	require.Zero(t, a.PendingIRQ.Load())
	require.Equal(t, []uint8{0x51}, inDescriptor(a))
	require.Equal(t, 2, vm.Woken[1])

	send(0x61, true)
	require.False(t, apic.Notifiable(a), "its end must be an exit first")
	require.Empty(t, inDescriptor(a))
	send(0x61, false)
	require.Empty(t, inDescriptor(a), "and then no more")
	_, triggers := apic.Gather(a)
	require.True(t, triggers)
	send(0x61, false)
	require.Equal(t, []uint8{0x61}, inDescriptor(a))

	// What has to be an exit is one though an interrupt comes with it.
	a.Request.Or(vcpu.RequestNMI)
	send(0x71, false)
	require.False(t, apic.Notifiable(a))
	a.Request.Store(0)
	a.ExtINT.Store(1)
	require.False(t, apic.Notifiable(a))
	a.ExtINT.Store(0)
	apic.RequestsWait(a)
	requested, _ = apic.Gather(a)
	require.EqualValues(t, 0x71, requested, "the owner took it then")
	require.True(t, apic.Notifiable(a))
}

// TestPostBesideOwner: what the descriptor has when it closes, or when the host
// took a notification, is the owner's.
func TestPostBesideOwner(t *testing.T) {
	vm := newVM(t, 2, true)
	a := vm.CPU[1]
	post := func(vector uint8) {
		apic.Deliver(vm.Shared, apic.Message{Dest: 1, Vector: vector}, vm.Wake)
		_, notice := a.Descriptor.Notify()
		require.Equal(t, posted.NoticeSend, notice)
	}
	for _, look := range []func(*vcpu.Area){apic.Reclaim, func(a *vcpu.Area) { require.True(t, apic.Suppress(a)) }} {
		apic.Admit(a, there)
		apic.Reclaim(a)
		require.Zero(t, a.PendingIRQ.Load())
		post(0x44)
		look(a)
		v, ok := apic.Pending(a)
		require.True(t, ok)
		require.EqualValues(t, 0x44, v)
		apic.Accept(a, v)
		apic.EOI(a)
		require.Empty(t, inDescriptor(a))
		require.False(t, apic.Suppress(a))
		apic.Gather(a)
	}

	// A reset drops it, and a snapshot has it.
	apic.Admit(a, there)
	post(0x55)
	apic.Suppress(a)
	var regs [apic.StateRegs]uint32
	apic.Export(a, &regs)
	require.EqualValues(t, 1<<(0x55-0x40), regs[vcpu.APICIRR+2])
	apic.Admit(a, there)
	post(0x66)
	apic.Init(a)
	apic.Suppress(a)
	_, ok := apic.Pending(a)
	require.False(t, ok)
}

// TestTakeSole: with or without the short cut, an APIC takes the same interrupts in the same order.
func TestTakeSole(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var short, long vcpu.Area
		take := func(a *vcpu.Area) (uint8, bool) {
			v, ok := apic.Pending(a)
			if ok {
				apic.Accept(a, v)
			}
			return v, ok
		}
		for range 40 {
			v := rapid.SampledFrom([]uint8{0x20, 0x21, 0x3F, 0x41, 0xEC, 0xFF}).Draw(t, "vector")
			switch rapid.IntRange(0, 5).Draw(t, "step") {
			case 0, 1:
				apic.SetIRR(&short, v, false)
				apic.SetIRR(&long, v, false)
			case 2:
				apic.EOI(&short)
				apic.EOI(&long)
			default:
				got, ok := apic.TakeSole(&short)
				if !ok {
					got, ok = take(&short)
				}
				want, due := take(&long)
				require.True(t, ok == due && (!ok || got == want), "took %#x, %v; want %#x, %v", got, ok, want, due)
				require.True(t, short.APIC == long.APIC)
			}
		}
	})
}
