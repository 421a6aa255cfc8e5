package vmcs12

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/vcpu"
	"ringo/x86"
	"ringo/x86/vmcs"
)

func TestFieldsDoNotOverlap(t *testing.T) {
	var v VMCS
	for f := uint64(0); f < 1<<17; f += 2 {
		if p, ok := Find(f); ok {
			require.LessOrEqual(t, int(p.Offset+p.Size), Size)
			require.Zero(t, v.Read(p), "%#x", f)
			v.Write(p, ^uint64(0))
			_, high := Find(f + 1)
			require.Equal(t, f>>13 == 1, high, "%#x", f)
		}
	}
	require.Zero(t, v.Revision|v.Abort|v.Launched)
}

// The fields have the same places as in Hyper-V's enlightened VMCS.
func TestLayout(t *testing.T) {
	for f, want := range map[vmcs.Field]Place{
		vmcs.FieldHostTRSelector: {0x14, 2}, vmcs.FieldHostRIP: {0x50, 8}, vmcs.FieldGuestTRAccessRights: {0xD4, 4},
		vmcs.FieldEntryMSRLoadAddr: {0x150, 8}, vmcs.FieldEntryMSRLoadCount: {0x18C, 4}, vmcs.FieldEPTP + 1: {0x274, 4},
		vmcs.FieldExitReason: {0x2B4, 4}, vmcs.FieldGuestRIP: {0x330, 8},
	} {
		p, _ := Find(uint64(f))
		require.Equal(t, want, p, "%#x", f)
	}
}

// A running L1 has read these values, so they never change.
func TestCapabilityMSRs(t *testing.T) {
	cfg := vcpu.NestedConfig{Features: []string{"vmx"}, Has: func(name string) bool { return name != "invpcid" }}
	msrs := func() (all []uint64) {
		c := NewCaps(cfg, x86.CR4VMXE|x86.CR4PAE)
		for v, ok := c.MSR(vmcs.MSRBasic); ok; v, ok = c.MSR(vmcs.MSRBasic + uint32(len(all))) {
			all = append(all, v)
		}
		return all
	}
	want := []uint64{
		0xD8_1000_5249_4E01, 0x7F_0000_0016, 0xF7F9_FFFE_0401_E172, 0x7F_EFFF_0003_6DFF, 0xD3FF_0000_11FF, 0x65,
		0x8000_0021, 0xFFFF_FFFF, 0x2000, 0x2020, 0x2E, 0xA2_0000_0000, 0xF01_0613_4040,
		0x7F_0000_0016, 0xF7F9_FFFE_0400_6172, 0x7F_EFFF_0003_6DFB, 0xD3FF_0000_11FB,
	}
	require.Equal(t, want, msrs())
	cfg.Features = append(cfg.Features, "vmx_ept_ad", "vmx_rdtscp", "vmx_invpcid")
	want[vmcs.MSRSecondary-vmcs.MSRBasic] |= vmcs.SecondaryRDTSCP << 32
	want[vmcs.MSREPTVPID-vmcs.MSRBasic] |= vmcs.CapEPTAccessed
	require.Equal(t, want, msrs())
}
