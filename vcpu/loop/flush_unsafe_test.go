package loop

import (
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/memory/memorytest"
	"ringo/memory/npt"
	"ringo/vcpu"
	"ringo/x86"
)

const (
	flushSpace = 2
	flushList  = 3
	inputAt    = 0x5000
)

// flushRig has four vCPUs. 0 calls, 1 and 3 run, and 2 is halted.
type flushRig struct {
	vm    vcpu.VMArea
	cpus  [4]vcpu.Area
	input *[3]uint64
	woken []uint32
	poll  func(*vcpu.Area) // what a running vCPU does while it is awaited
}

func newFlushRig(t *testing.T, set uint64) *flushRig {
	arena, err := memorytest.NewArena(4 << 20)
	require.NoError(t, err)
	table, err := npt.New(arena, npt.Options{})
	require.NoError(t, err)
	h, err := arena.Alloc(memory.Page4K)
	require.NoError(t, err)
	require.NoError(t, table.Map(inputAt, h, memory.Page4K, memory.RWX, memory.WriteBack))
	r := &flushRig{input: (*[3]uint64)(arena.Pointer(h)), poll: func(a *vcpu.Area) { TakeRequests(a) }}
	r.vm.Memory, r.input[2] = table.Walker(), set
	for i := range r.cpus {
		r.cpus[i].ID, r.cpus[i].VM = uint32(i), uintptr(unsafe.Pointer(&r.vm))
		r.vm.Put(&r.cpus[i])
	}
	r.cpus[0].HyperV.Store(vcpu.HyperVCalls)
	return r
}

func (r *flushRig) call(control, input uint64, cpl uint8) (uint64, Result) {
	a := &r.cpus[0]
	a.GPR[x86.RCX], a.GPR[x86.RDX] = control, input
	return Hypercall(a, 0, cpl, true, func(t *vcpu.Area) { r.woken = append(r.woken, t.ID) }, func(t *vcpu.Area) bool {
		if t.ID != 2 {
			r.poll(t)
		}
		return t.ID != 2
	})
}

// pending returns the vCPUs that will flush before their next entry.
func (r *flushRig) pending() (set int) {
	for i := range r.cpus {
		set |= int(r.cpus[i].Request.Load()/vcpu.RequestFlush&1) << i
	}
	return set
}

func TestFlushWakesOnlyRunningVCPUs(t *testing.T) {
	for set, woken := range map[uint64][]uint32{0b0111: {1}, 1<<63 | 0b0101: nil, 0: {1, 3}} {
		r := newFlushRig(t, set)
		result, how := r.call(flushList|5<<32|2<<48, inputAt, 0)
		require.Equal(t, Done, how)
		require.EqualValues(t, 5<<32, result)
		require.Equal(t, woken, r.woken)
		require.Equal(t, 0b0101, r.pending())
	}
}

func TestFlushDoesNotSucceedBeforeItIsAcknowledged(t *testing.T) {
	r := newFlushRig(t, 0b11)
	r.poll = func(*vcpu.Area) {}
	_, how := r.call(flushSpace, inputAt, 0)
	require.Equal(t, ToGo, how)
	require.Equal(t, 0b11, r.pending())
}

func TestTwoVCPUsFlushEachOther(t *testing.T) {
	r := newFlushRig(t, 0b10)
	r.cpus[0].Request.Or(vcpu.RequestFlush)
	r.poll = func(other *vcpu.Area) {
		if r.pending()&1 == 0 {
			TakeRequests(other)
		}
	}
	_, how := r.call(flushSpace, inputAt, 0)
	require.Equal(t, Done, how)
	require.Equal(t, 0b01, r.pending(), "the caller still flushes")
}

func TestUnusualFlushIsLeftToGo(t *testing.T) {
	r := newFlushRig(t, 1)
	for name, c := range map[string][3]uint64{
		"user mode":            {flushSpace, inputAt, 3},
		"input not mapped":     {flushSpace, 2 * inputAt},
		"input in registers":   {flushSpace | 1<<16, inputAt},
		"count without a list": {flushSpace | 1<<32, inputAt},
		"start at the end":     {flushList | 2<<32 | 2<<48, inputAt},
		"reserved bit":         {flushList | 1<<32 | 1<<63, inputAt},
	} {
		_, how := r.call(c[0], c[1], uint8(c[2]))
		require.Equal(t, ToGo, how, name)
		require.Zero(t, r.pending(), name)
	}
}
