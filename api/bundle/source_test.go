package bundle

import (
	"bytes"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBootFromVolumes(t *testing.T) {
	const config = `
pools: [{name: main, device: sda}]
vms:
- {name: a, memory: 2M, kernel: "volume: main/vmlinuz", initrd: volume:main/initrd.img, modules: [{file: volume:main/x}, {file: y}]}
`
	var read []string
	var archive bytes.Buffer
	require.NoError(t, Make(&archive, []byte(config), func(name string) ([]byte, error) {
		read = append(read, name)
		return []byte("x"), nil
	}))
	require.Equal(t, []string{"y"}, read, "what is on volumes is not in the bundle")
	b, err := Parse(archive.Bytes())
	require.NoError(t, err)
	v := &b.VMs[0]
	require.Equal(t, "volume:main/vmlinuz", v.Kernel)
	require.Equal(t, []string{"main/vmlinuz", "main/initrd.img", "main/x"}, v.BootVolumes())
	require.Equal(t, []string{"y"}, v.Files())
	name, ok := VolumeOf(v.Kernel)
	require.True(t, ok)
	require.Equal(t, "main/vmlinuz", name)

	for kernel, want := range map[string]string{
		"volume:vmlinuz":       `vms[0].kernel: bad value: found "vmlinuz", expected a volume as POOL/NAME`,
		"volume:other/vmlinuz": `vms[0].kernel: bad value: the volume "other/vmlinuz" is in the unknown pool "other"`,
	} {
		err := Make(&archive, []byte("vms: [{name: a, memory: 2M, kernel: "+kernel+"}]"), func(string) ([]byte, error) { return nil, errors.New("none") })
		require.ErrorContains(t, err, want)
	}
}

// TestWithoutAKernel: the disk has one.
func TestWithoutAKernel(t *testing.T) {
	read := func(string) ([]byte, error) { return nil, errors.New("none") }
	var archive bytes.Buffer
	require.NoError(t, Make(&archive, []byte("vms: [{name: a, memory: 2M, cmdline: quiet, boot-protocol: auto, disks: [{ram: 1M}]}]"), read))
	b, err := Parse(archive.Bytes())
	require.NoError(t, err)
	require.Empty(t, b.VMs[0].Kernel)
	require.Empty(t, b.VMs[0].Files())
	require.Empty(t, b.VMs[0].BootVolumes())
	for vm, want := range map[string]string{
		"name: a, memory: 2M":                                "ringo.yaml:1: vms[0].kernel: missing key: every VM needs name, memory, kernel",
		"name: a, memory: 2M, cloud-init: {}":                "vms[0].kernel: missing key: every VM needs name, memory, kernel",
		"name: a, memory: 2M, disks: [{ram: 1M}], initrd: i": "vms[0].initrd: bad value: it goes with a kernel, and the VM has none; name the kernel too, or leave both to the disk",
	} {
		require.ErrorContains(t, Make(&archive, []byte("vms: [{"+vm+"}]"), read), want)
	}
}
