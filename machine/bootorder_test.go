package machine

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBootOrder(t *testing.T) {
	var b bootDevices
	b.add(bootCDROM, 0, "c%d", 0)
	b.add(bootDisk, 1, "d1")
	b.add(bootDisk, 0, "d0")
	b.add(bootNIC, 0, "n0")
	require.Equal(t, "/pci@i0cf8/d0\n/pci@i0cf8/d1\n/pci@i0cf8/c0\n\x00", string(b.order(nil)))
	require.Equal(t, "/pci@i0cf8/n0\n/pci@i0cf8/d1\n/pci@i0cf8/d0\n\x00", string(b.order([]string{"nic", "disk1", "disk"})))
}

func TestBootOnceComesFirst(t *testing.T) {
	b := bootDevices{{bootDisk, 0, "d"}, {bootCDROM, 0, "c"}, {bootNIC, 0, "n"}}
	for once, want := range map[BootOnce]string{"": "d\nc\n", bootCDROM: "c\nd\n", bootNIC: "n\nd\nc\n", BootSetup: "d\nc\n"} {
		require.Equal(t, want+"\x00", string(b.order(once.before(nil))))
	}
}
