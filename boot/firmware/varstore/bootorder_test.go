package varstore

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// The setup of OVMF writes a whole device path for "Add Boot Option". Firmware searches all disks only for a path that begins
// with the partition. So an entry from Proxmox VE that names the controller in slot 5 starts nothing here.
func TestAnEntryForAnotherMachinesControllerIsNoSystemEntry(t *testing.T) {
	const nodeACPI, nodePCI, nodeSCSI, isActive = "\x02\x01", "\x01\x01", "\x03\x02", 1
	path := appendNode(nil, nodeACPI, []byte{0xD0, 0x41, 0x03, 0x0A, 7: 0})
	path = appendNode(path, nodePCI, []byte{0, 5})
	path = appendNode(path, nodeSCSI, make([]byte, 4))
	path = appendNode(path, nodeHardDrive, make([]byte, 38))
	path = appendNode(path, nodeFile, encodeText(`\EFI\debian\grubx64.efi`))
	path = appendNode(path, nodeEnd, nil)
	header := le.AppendUint16(le.AppendUint32(nil, isActive), uint16(len(path)))

	s := Store{}.set(bootEntry(0), slices.Concat(header, encodeText("debian"), path))
	s = s.set(Global("BootOrder"), []byte{0, 0})
	require.False(t, s.HasSystemEntry())
	require.Equal(t, []byte{0, 0, 1, 0}, s.WithBootEntries([]Loader{{}}).bootOrder(), "it may be valid, so it stays first")
}
