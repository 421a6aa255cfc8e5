package hvtest

import (
	"errors"
	"strings"

	"ringo/memory"
	"ringo/memory/npt"
	"ringo/snapshot"
	"ringo/vcpu"
	"ringo/vcpu/nest"
)

// EnableNesting implements vcpu.NestingVM.
func (m *fakeVM) EnableNesting(c vcpu.NestedConfig) (shadow *memory.Shadow, err error) {
	if m.foreign {
		return nil, errors.New("the guest sees the other vendor's processor")
	}
	m.nested = c.Features
	m.shadow, err = nest.NewShadow(m.stage2, m.area, &npt.Guest{PhysAddrBits: c.PhysAddrBits}, c.ShadowBytes)
	return m.shadow, err
}

// fakeNester is a vcpu.Nester for tests of the layers above. Its guest never enters L2, and its saved
// state restores only with the same features.
type fakeNester struct{ *fakeCPU }

func (fakeNester) InL2() bool                              { return false }
func (fakeNester) ResetNesting(bool)                       {}
func (fakeNester) ReadMSR(uint32) (uint64, vcpu.MSRResult) { return 0, vcpu.MSRUnknown }
func (fakeNester) WriteMSR(uint32, uint64) vcpu.MSRResult  { return vcpu.MSRUnknown }

func (fakeNester) Translate(gpa memory.GPA, _ memory.Prot) memory.Translation {
	return memory.Translation{GPA: gpa, Rights: memory.RWX}
}

func (fakeNester) ReflectFault(vcpu.L2Fault) {}
func (fakeNester) ReflectDebug(uint64) bool  { return false }

func (n fakeNester) SaveNesting(e *snapshot.Encoder) {
	e.String("features", strings.Join(n.vm.nested, " "))
}

func (n fakeNester) RestoreNesting(d *snapshot.Decoder) error {
	if seen := d.String("features", 1024); seen != strings.Join(n.vm.nested, " ") {
		d.Refuse("features", "the guest has seen %q, and has %q here", seen, n.vm.nested)
	}
	return d.Err()
}
