package hv

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/boot/layout"
	"ringo/devices/tpm/tpmtest"
	"ringo/machine"
	"ringo/network/ether"
	vswitch "ringo/network/switch"
	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/ram"
)

// TestGoldenVM restores a whole VM with two vCPUs and its memory, and saves the same sections.
func TestGoldenVM(t *testing.T) {
	golden := disktest.GoldenImage(t, "vm-2.gz")
	v := newTestVM(t, func(c *Config) { c.VCPUs = 2 }, forever)
	defer v.close(t)
	require.NoError(t, v.Restore(bytes.NewReader(golden)))
	requireSavesAgain(t, v, golden)
}

// requireSavesAgain requires that a restored VM saves the sections of its snapshot.
func requireSavesAgain(t *testing.T, v *testVM, golden []byte) {
	var saved bytes.Buffer
	require.NoError(t, v.Save(&saved, SaveOptions{Memory: true}))
	names, want := sections(t, golden)
	again, got := sections(t, saved.Bytes())
	require.Equal(t, names, again)
	for i, name := range names {
		require.True(t, bytes.Equal(want[i], got[i]), "%s differs", name)
	}
}

// newNestingVM returns a VM with two vCPUs that may run a hypervisor, on a host that offers the features.
func newNestingVM(t *testing.T, features ...string) *testVM {
	v := newTestVM(t, func(c *Config) {
		c.VCPUs = 2
		c.Nested = true
	}, counter)
	v.host.fake.Nested = features
	return v
}

// TestGoldenNestingVM restores a snapshot that release 0.4 wrote of a newNestingVM with the features svm and npt. It
// covers what hv stores: the features that the guest has seen, and a section "nested" after each vCPU. The fake backend
// wrote the content of those sections; svm and vmx have golden files of their own.
func TestGoldenNestingVM(t *testing.T) {
	golden := disktest.GoldenImage(t, "vm-nested-6a4c0055.gz")
	v := newNestingVM(t, "svm", "npt")
	defer v.close(t)
	require.NoError(t, v.Restore(bytes.NewReader(golden)))
	requireSavesAgain(t, v, golden)
	require.NoError(t, v.Resume())
	require.Eventually(t, func() bool { return v.printed() != "" }, time.Minute, time.Millisecond)

	lesser := newNestingVM(t, "svm")
	defer lesser.close(t)
	require.ErrorContains(t, lesser.Restore(bytes.NewReader(golden)), "features that this VM lacks: npt")
}

// newRingo4 returns a VM with UEFI, a TPM, Hyper-V's interface, and each kind of disk and NIC.
func newRingo4(t *testing.T) *firmwareVM {
	lan, err := vswitch.New(vswitch.Config{})
	require.NoError(t, err)
	return &firmwareVM{testVM: newTestVM(t, func(c *Config) {
		c.Machine = MachineRingo4
		c.VCPUs = 2
		c.Kernel = nil
		c.Firmware = machine.Firmware{Kind: machine.UEFI}
		c.HyperV = true
		c.TPM = true
		c.Agent = true
		c.SyncNVRAM = func() error { return nil }
		c.Backends = func() (*machine.Backends, error) {
			b := &machine.Backends{CDROMs: []machine.CDROM{{}}}
			for _, bus := range []machine.Bus{machine.BusVirtio, machine.BusSATA, machine.BusNVMe} {
				b.Disks = append(b.Disks, machine.Disk{Disk: block.NewHandle(ram.NewBytes(make([]byte, 1<<20), false), false, nil), Bus: bus})
			}
			for i, model := range []machine.Model{machine.ModelVirtio, machine.ModelE1000e} {
				port, err := lan.Add(vswitch.PortConfig{})
				require.NoError(t, err)
				b.NICs = append(b.NICs, machine.NIC{Link: port, MAC: ether.MAC{2, byte(i)}, Model: model})
			}
			return b, nil
		}
	}, idle)}
}

// TestGoldenRingo4 restores a snapshot that release 0.3 wrote, saves the same sections, and runs the VM.
func TestGoldenRingo4(t *testing.T) {
	golden, v := disktest.GoldenImage(t, "vm-ringo-4.gz"), newRingo4(t)
	defer v.close(t)
	require.NoError(t, v.Restore(bytes.NewReader(golden)))
	requireSavesAgain(t, v.testVM, golden)
	require.NoError(t, v.Resume())
	require.Equal(t, "XVMF_VARS_4M.fd", v.read(t, layout.FlashBase, 15))
	require.Equal(t, "golden", tpmtest.Written(v.record(t).TPM))
}
