package vmx

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/memory"
	"ringo/nucleus"
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
	"ringo/x86/vmcs"
)

const enabled = x86.APICBaseDefault | x86.APICBaseEnable

// touches makes the exit of the first access to the APIC's page.
func (r *rig) touches() (nucleus.Verdict, bool) {
	r.left(vmcs.ExitReasonEPTViolation, 0)
	r.c.exit.gpa, r.c.exit.qualification = x86.APICBaseDefault+0x80, eptRead|eptLinearValid|eptFinal
	v, stop := r.c.handle()
	if r.c.reason == reasonLearn { // there is no code
		r.v.prepareAgain()
	}
	return v, stop
}

// mapped is what stage 2 has where the page is.
func (r *rig) mapped() (memory.Mapping, bool) { return r.vm.Stage2().Lookup(x86.APICBaseDefault) }

// TestAPICAccessComesAndGoes: the first access in xAPIC mode brings the page,
// and a vCPU that is to be entered in another mode takes it away.
func TestAPICAccessComesAndGoes(t *testing.T) {
	r := ready(t)
	require.EqualValues(t, modePage, r.c.apicMode)
	_, stop := r.touches()
	require.True(t, stop)
	require.Equal(t, reasonMapAPIC, r.c.reason)
	require.True(t, r.v.prepareAgain())
	m, ok := r.mapped()
	require.True(t, ok)
	require.Equal(t, r.vm.access.frame, m.HPA)
	require.Equal(t, memory.Read|memory.Write, m.Prot, "nothing to execute")
	require.EqualValues(t, m.HPA, r.c.accessPA)

	_, stop = r.touches() // another that was under way
	require.True(t, stop)
	require.Equal(t, reasonExit, r.c.reason)

	for _, mode := range []uint64{x86.APICBaseX2APIC, 0} {
		generation := r.vm.Stage2().Generation()
		apic.WriteBase(&r.c.area, enabled|mode, 0)
		if mode == 0 {
			apic.WriteBase(&r.c.area, x86.APICBaseDefault, 0)
		}
		r.c.busy = 1
		_, stop = r.c.prepare()
		require.True(t, stop)
		require.Equal(t, reasonUnmapAPIC, r.c.reason)
		require.True(t, r.v.prepareAgain())
		_, ok = r.mapped()
		require.False(t, ok)
		require.Greater(t, r.vm.Stage2().Generation(), generation)
		r.entered(t)
		r.touches()
		require.Equal(t, reasonExit, r.c.reason, "no local APIC is there")

		apic.WriteBase(&r.c.area, x86.APICBaseDefault, 0)
		apic.WriteBase(&r.c.area, enabled, 0)
		r.c.busy = 1
		r.entered(t)
		r.touches()
		require.Equal(t, reasonMapAPIC, r.c.reason)
		require.True(t, r.v.prepareAgain())
	}
}

// TestAPICAccessRefused: while one vCPU is in another mode, or something else is
// at the address, the page does not come, and the exit is as without it.
func TestAPICAccessRefused(t *testing.T) {
	r := ready(t)
	other, err := r.vm.NewVCPU(1)
	require.NoError(t, err)
	apic.WriteBase(other.Area(), enabled|x86.APICBaseX2APIC, 0)
	r.touches()
	require.Equal(t, reasonMapAPIC, r.c.reason)
	require.False(t, r.v.prepareAgain())
	require.Equal(t, reasonExit, r.c.reason)
	r.touches()
	require.Equal(t, reasonExit, r.c.reason, "it is not tried again")

	o := other.(*VCPU).c
	apic.WriteBase(&o.area, x86.APICBaseDefault, 0)
	apic.WriteBase(&o.area, enabled, 0)
	o.chooseAPIC()
	frame, err := r.arena.Alloc(memory.Page4K)
	require.NoError(t, err)
	require.NoError(t, r.vm.Stage2().Map(x86.APICBaseDefault, frame, memory.Page4K, memory.RWX, memory.WriteBack))
	r.touches()
	require.Equal(t, reasonMapAPIC, r.c.reason)
	require.False(t, r.v.prepareAgain())
	m, _ := r.mapped()
	require.Equal(t, frame, m.HPA)
	require.NoError(t, other.Close())
}

// TestAPICAccessRace: vCPUs change their modes and access the page in any order
// and at once. None is entered in another mode than xAPIC with the page there.
func TestAPICAccessRace(t *testing.T) {
	r := newRig(t)
	cpus := []*VCPU{r.v}
	for id := uint32(1); id < 3; id++ {
		v, err := r.vm.NewVCPU(id)
		require.NoError(t, err)
		cpus = append(cpus, v.(*VCPU))
	}
	// step is a turn: a change of the mode, an entry, and an access.
	step := func(v *VCPU, mode uint64) (wrong bool) {
		a := &v.c.area
		if a.APICBase&(x86.APICBaseEnable|x86.APICBaseX2APIC) != mode {
			apic.WriteBase(a, x86.APICBaseDefault, 0)
			if mode != 0 {
				apic.WriteBase(a, enabled, 0)
				apic.WriteBase(a, x86.APICBaseDefault|mode, 0)
			}
		}
		for v.c.chooseAPIC() {
			v.prepareAgain()
		}
		if v.c.apicMode < modePage { // the guest is inside, and accesses the page
			_, wrong = r.mapped()
		} else if a.VMArea().APICAccess.Load() == accessUntried {
			v.c.reason = reasonMapAPIC
			v.prepareAgain()
		}
		return wrong
	}
	modes := []uint64{0, x86.APICBaseEnable, x86.APICBaseEnable, x86.APICBaseEnable | x86.APICBaseX2APIC}
	rapid.Check(t, func(rt *rapid.T) {
		var work sync.WaitGroup
		bad := make([]bool, len(cpus))
		for i, v := range cpus {
			turns := rapid.SliceOfN(rapid.SampledFrom(modes), 1, 40).Draw(rt, "modes")
			work.Go(func() {
				for _, mode := range turns {
					bad[i] = step(v, mode) || bad[i]
				}
				step(v, x86.APICBaseEnable)
			})
		}
		work.Wait()
		require.NotContains(rt, bad, true)
	})
	for _, v := range cpus[1:] {
		require.NoError(t, v.Close())
	}
}

// slowStage2 lets something happen while a page is entered.
type slowStage2 struct {
	memory.Stage2
	during func()
}

func (s *slowStage2) Map(g memory.GPA, h memory.HPA, n memory.PageSize, p memory.Prot, t memory.Type) error {
	s.during()
	return s.Stage2.Map(g, h, n, p, t)
}

// TestAPICAccessLeftMeanwhile: a vCPU that leaves xAPIC mode while another has
// the page entered finds that out before it is entered.
func TestAPICAccessLeftMeanwhile(t *testing.T) {
	r := newRig(t)
	s2, err := r.b.NewStage2(r.arena)
	require.NoError(t, err)
	slow := &slowStage2{Stage2: s2}
	made, err := r.b.NewVM(slow)
	require.NoError(t, err)
	vm := made.(*VM)
	v, err := vm.NewVCPU(0)
	require.NoError(t, err)
	c := v.(*VCPU).c
	called := false
	slow.during = func() {
		called = true
		apic.WriteBase(&c.area, enabled|x86.APICBaseX2APIC, 0)
		require.True(t, c.chooseAPIC())
	}
	require.True(t, vm.mapAPIC())
	require.True(t, called)
	vm.unmapAPIC()
	require.False(t, c.chooseAPIC())
	require.NoError(t, v.Close())
	require.NoError(t, vm.Close())
}

// TestAPICAccessMissing: without the controls there is no page.
func TestAPICAccessMissing(t *testing.T) {
	for _, without := range []string{"virtualize APIC accesses", "APIC-register virtualization"} {
		b, err := newBackend(skylakeCPUID, reader(skylakeMSRs()), []string{without})
		require.NoError(t, err)
		require.Zero(t, b.features&(featureAPICPage|featureVirtualXAPIC), without)
	}
	b, err := newBackend(skylakeCPUID, reader(skylakeMSRs()), []string{"virtual-interrupt delivery"})
	require.NoError(t, err)
	require.Equal(t, uint32(featureAPICPage), b.features&(featureAPICPage|featureVirtualXAPIC), "the loop delivers")

	r := ready(t)
	r.c.features &^= featuresAPIC
	r.c.apicMode, r.c.busy = modeSoftware, 1
	r.entered(t)
	require.EqualValues(t, modeSoftware, r.c.apicMode)
	r.touches()
	require.Equal(t, reasonExit, r.c.reason)
}

// TestVirtualXAPIC: the processor delivers to an APIC that software has enabled;
// else it serves the registers alone.
func TestVirtualXAPIC(t *testing.T) {
	r := newRig(t)
	r.long(t, 0x1000)
	r.entered(t)
	require.EqualValues(t, modePage, r.c.apicMode, "after RESET")
	require.Zero(t, r.c.virtual)
	r.enableAPIC()
	apic.SetIRR(&r.c.area, 0x41, true)
	r.c.busy = 1
	r.entered(t)
	require.EqualValues(t, modeXAPIC, r.c.apicMode)
	require.NotZero(t, r.c.virtual)
	require.EqualValues(t, 0x41, r.c.requested)
	require.EqualValues(t, statusAll, r.c.statusDue)
	require.Zero(t, r.taken())
	require.EqualValues(t, virtualXAPIC, apicControls(r.c.apicMode))

	// Software disables it: what is requested stays.
	r.c.modeIn, r.c.statusDue = modeXAPIC, 0
	*r.c.area.APIC.Reg(vcpu.APICSVR) = 0xFF
	r.left(vmcs.ExitReasonAPICWrite, 0)
	r.c.written(vcpu.APICSVR)
	r.c.regs[regRFLAGS] = x86.FlagReserved1
	r.entered(t)
	require.EqualValues(t, modePage, r.c.apicMode)
	require.Zero(t, r.c.virtual)
	require.NotZero(t, r.c.wantPrimary&vmcs.PrimaryInterruptWindowExiting)
}

// TestAPICModes: no mode has the two controls that exclude each other.
func TestAPICModes(t *testing.T) {
	const both = vmcs.SecondaryVirtualizeAPIC | vmcs.SecondaryVirtualizeX2APIC
	for mode := uint8(modeSoftware); mode <= modeXAPIC; mode++ {
		require.NotEqual(t, uint32(both), apicControls(mode)&both)
		require.Equal(t, mode >= modePage, apicControls(mode)&vmcs.SecondaryVirtualizeAPIC != 0)
	}
}

// TestAPICWriteExits: the register has been written; what follows from it is
// done, and Go hears of the end of a level-triggered interrupt.
func TestAPICWriteExits(t *testing.T) {
	r := ready(t)
	a := &r.c.area
	write := func(n, v uint32) (nucleus.Verdict, bool) {
		*a.APIC.Reg(n) = v
		r.left(vmcs.ExitReasonAPICWrite, 0)
		return r.c.written(n)
	}
	rip := r.c.regs[regRIP]
	_, stop := write(vcpu.APICICR, 1<<18|0x61)
	require.False(t, stop)
	r.entered(t)
	require.EqualValues(t, 0x61, eventVector(r.taken()))
	_, stop = write(vcpu.APICEOI, 0)
	require.False(t, stop)
	require.Zero(t, apic.InService(a))
	apic.SetIRR(a, 0x51, true)
	r.entered(t)
	_, stop = write(vcpu.APICEOI, 7)
	require.True(t, stop)
	require.Equal(t, reasonEOI, r.c.reason)
	require.EqualValues(t, 0x51, r.c.reasonData)
	require.Zero(t, *a.APIC.Reg(vcpu.APICEOI))
	require.Equal(t, rip, r.c.regs[regRIP])
}

// TestAPICAccessExit: Go gets an access that the processor does not serve as one
// that stage 2 does not allow.
func TestAPICAccessExit(t *testing.T) {
	for kind, want := range map[uint64]vcpu.Exit{
		accessRead: {}, accessWrite: {Write: true}, accessFetch: {Fetch: true}, accessEvent: {},
		accessWalkEvent: {Walk: true}, accessWalk: {Walk: true},
	} {
		r := ready(t)
		r.left(vmcs.ExitReasonAPICAccess, 0)
		r.c.exit.qualification = kind<<accessTypeShift | 0x390
		_, stop := r.c.handle()
		require.True(t, stop)
		if r.c.reason == reasonLearn {
			require.False(t, r.v.prepareAgain())
		}
		var e vcpu.Exit
		fill(r.c, &e)
		require.Equal(t, vcpu.KindStage2, e.Kind)
		require.EqualValues(t, x86.APICBaseDefault+0x390, e.GPA)
		require.Equal(t, []bool{want.Write, want.Fetch, want.Walk}, []bool{e.Write, e.Fetch, e.Walk})
	}
}
