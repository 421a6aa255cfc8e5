package vmx

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/memory/memorytest"
	"ringo/nucleus"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// skylakeCPUID answers as Bochs' corei7_skylake_x does.
func skylakeCPUID(leaf, _ uint32) (a, b, c, d uint32) {
	switch leaf {
	case 0:
		return 0xD, 0, 0, 0
	case 1:
		return 0x50654, 0, x86.CPUID1ECXVMX, 0
	case 0x8000_0000:
		return 0x8000_0008, 0, 0, 0
	case 0x8000_0008:
		return 0x3028, 0, 0, 0
	}
	return 0, 0, 0, 0
}

// skylakeMSRs are its capability MSRs.
func skylakeMSRs() map[uint32]uint64 {
	return map[uint32]uint64{
		vmcs.MSRBasic:        1<<55 | 6<<50 | 4096<<32 | 0x12,
		vmcs.MSRPinBased:     0x7F<<32 | 0x16,
		vmcs.MSRPrimary:      0xFFF9_FFFE<<32 | 0x0401_E172,
		vmcs.MSRExit:         0x7F_FFFF<<32 | 0x3_6DFF,
		vmcs.MSREntry:        0xFFFF<<32 | 0x11FF,
		vmcs.MSRMisc:         0x2000_0065,
		vmcs.MSRCR0Fixed0:    0x8000_0021,
		vmcs.MSRCR0Fixed1:    0xFFFF_FFFF,
		vmcs.MSRCR4Fixed0:    0x2000,
		vmcs.MSRCR4Fixed1:    0x37_27FF | 1<<22,
		vmcs.MSRSecondary:    0x0217_D7FF << 32,
		vmcs.MSREPTVPID:      0x0F01_0633_4141,
		vmcs.MSRTruePinBased: 0x7F<<32 | 0x16,
		vmcs.MSRTruePrimary:  0xFFF9_FFFE<<32 | 0x0400_6172,
		vmcs.MSRTrueExit:     0x7F_FFFF<<32 | 0x3_6DFB,
		vmcs.MSRTrueEntry:    0xFFFF<<32 | 0x11FB,
	}
}

func reader(msrs map[uint32]uint64) msrFunc { return func(n uint32) uint64 { return msrs[n] } }

// rig is a backend over an arena. enter stands for the nucleus and the
// processor: it gets the vCPU's memory where a real Enter would run the guest.
type rig struct {
	b        *Backend
	arena    *memorytest.Arena
	vm       *VM
	v        *VCPU
	c        *vcpuMem
	enter    func(*vcpuMem)
	kicks    int
	releases []uint32 // the CPUs that were asked to give the VMCS back
}

// arenaBytes is the memory of every rig, one after another, outside of the Go
// heap as the frames of the image are.
var arenaBytes = func() []byte {
	p, err := syscall.Mmap(-1, 0, 16<<20, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_PRIVATE|syscall.MAP_ANON)
	if err != nil {
		panic(err)
	}
	return p
}()

func newRig(t testing.TB) *rig {
	t.Helper()
	arena := memorytest.NewArenaOver(arenaBytes)
	r := &rig{arena: arena}
	swap(t, &allocContiguous, func(uint64) (memory.HPA, error) { return arena.Alloc(memory.Page2M) })
	swap(t, &freeContiguous, func(p memory.HPA, _ uint64) { arena.Free(p, memory.Page2M) })
	swap(t, &frames, func() memory.PageAllocator { return arena })
	swap(t, &tscFrequency, func() uint64 { return 1e9 })
	swap(t, &enterGuest, func(g *nucleus.Guest) error {
		r.enter(guestMem(g))
		return nil
	})
	swap(t, &interruptGuest, func(g *nucleus.Guest) { kickGuest(g) })
	swap(t, &kickGuest, func(*nucleus.Guest) { r.kicks++ })
	swap(t, &onCPU, func(_ func(), cpu uint32) {
		r.releases = append(r.releases, cpu)
		r.c.loadedOn.Store(0)
	})
	var err error
	r.b, err = newBackend(skylakeCPUID, reader(skylakeMSRs()), nil)
	require.NoError(t, err)
	r.b.saveMask = x86.XCR0X87 | x86.XCR0SSE | x86.XCR0AVX
	s2, err := r.b.NewStage2(arena)
	require.NoError(t, err)
	vm, err := r.b.NewVM(s2)
	require.NoError(t, err)
	r.vm = vm.(*VM)
	v, err := vm.NewVCPU(0)
	require.NoError(t, err)
	r.v = v.(*VCPU)
	r.c = r.v.c
	return r
}

// swap sets a variable for the time of a test.
func swap[T any](t testing.TB, p *T, v T) {
	old := *p
	*p = v
	t.Cleanup(func() { *p = old })
}

// long puts the vCPU in 64-bit mode at rip, without paging tables.
func (r *rig) long(t testing.TB, rip uint64) {
	t.Helper()
	s := new(x86.State)
	s.Reset()
	s.CR0 = x86.CR0PE | x86.CR0PG | x86.CR0ET
	s.CR4 = x86.CR4PAE
	s.EFER = x86.EFERLME | x86.EFERLMA
	s.Seg[x86.CS] = x86.Segment{Selector: 8, Attr: x86.AttrCode | x86.AttrL | x86.AttrG, Limit: 0xFFFF_FFFF}
	s.RIP = rip
	require.NoError(t, r.v.Load(x86.GroupAll&^x86.GroupTSC, s))
	r.c.enterState()
}

// exit makes the next entry end with a reason; f may fill in more. All copies
// count as read.
func (r *rig) exit(reason vmcs.ExitReason, length uint32, f func(*vcpuMem)) {
	r.enter = func(c *vcpuMem) {
		c.wantParts = 0
		r.left(reason, length)
		if f != nil {
			f(c)
		}
	}
}

// left sets the state after an exit with that reason.
func (r *rig) left(why vmcs.ExitReason, length uint32) {
	c := r.c
	c.exitReason, c.exitLength, c.exit = uint32(why), length, exitInfo{}
	c.reason = reasonExit
	c.dirty = 0
	c.stepped = 0
	c.valid = partAll
}
