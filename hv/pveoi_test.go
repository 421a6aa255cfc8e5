package hv

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/hv/msr"
	"ringo/x86"
)

// pausedOn is a paused VM of a machine version.
func pausedOn(t *testing.T, version string) *testVM {
	v := newTestVM(t, func(c *Config) { c.Machine = version }, forever)
	require.NoError(t, v.Start())
	require.NoError(t, v.Pause(t.Context()))
	return v
}

// seesPVEOI returns what CPUID says to the guest.
func seesPVEOI(t *testing.T, v *testVM) bool {
	a := v.board.cpus[0].area
	for _, e := range a.CPUID[:a.NumCPUID] {
		if e.Leaf == x86.CPUIDKVMFeatures {
			return e.EAX&x86.KVMFeaturePVEOI != 0
		}
	}
	require.Fail(t, "no leaf with KVM's features")
	return false
}

func restoredOn(t *testing.T, version string, from *testVM) *testVM {
	var b bytes.Buffer
	require.NoError(t, from.Save(&b, SaveOptions{Memory: true}))
	v := newTestVM(t, func(c *Config) { c.Machine = version }, forever)
	require.NoError(t, v.Restore(&b))
	return v
}

func TestReleasedMachinesHaveNoPVEOI(t *testing.T) {
	for _, version := range []string{MachineRingo1, MachineRingo2} {
		v := pausedOn(t, version)
		require.False(t, seesPVEOI(t, v))
		require.Equal(t, msr.Unknown, v.board.cpus[0].writeRegister(x86.MSRKVMPVEOIEn, 0x1001))
	}
}

func TestPVEOIRegister(t *testing.T) {
	v := pausedOn(t, MachineRingo3)
	require.True(t, seesPVEOI(t, v))
	c := v.board.cpus[0]
	require.Equal(t, msr.OK, c.writeRegister(x86.MSRKVMPVEOIEn, 0x1005))
	require.Equal(t, msr.Fault, c.writeRegister(x86.MSRKVMPVEOIEn, 0x1003))

	other := restoredOn(t, MachineRingo3, v).board.cpus[0]
	got, _ := other.readRegister(x86.MSRKVMPVEOIEn)
	require.EqualValues(t, 0x1005, got)
	require.NoError(t, other.reset())
	got, _ = other.readRegister(x86.MSRKVMPVEOIEn)
	require.Zero(t, got, "the next kernel has other data there")
}

func TestRestoreFromBuildWithoutPVEOI(t *testing.T) {
	v := pausedOn(t, MachineRingo3)
	old := pausedOn(t, MachineRingo2)
	v.board.policy = old.board.policy
	require.False(t, seesPVEOI(t, restoredOn(t, MachineRingo3, v)))
}
