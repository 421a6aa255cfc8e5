package tiny

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRequestBenches(t *testing.T) {
	for devices, guest := range map[string]func(string, int) []byte{
		"-device nvme,serial=1,drive=d":                                                  NVMeBench,
		"-device ide-hd,bus=ide.0,drive=d":                                               AHCIBench,
		"-device virtio-blk-pci,disable-legacy=on,drive=d":                               VirtioBlockBench,
		"-device virtio-scsi-pci,disable-legacy=on -device scsi-hd,drive=d":              VirtioSCSIBench,
		"-device pvscsi -device scsi-hd,drive=d":                                         PVSCSIBench,
		"-netdev hubport,id=n,hubid=0 -device vmxnet3,netdev=n,romfile=,mac=" + BenchMAC: Vmxnet3Bench,
	} {
		out, code := run(t, guest("read", 100), strings.Fields("-machine q35 -drive if=none,id=d,driver=null-co,size=64M "+devices)...)
		require.Equal(t, ExitOK, code, "%s: %s", devices, out)
		require.Regexp(t, `bench read \d+\n`, out)
	}
}
