package machine

import (
	"fmt"
	"slices"
)

// The kinds of devices that firmware boots from.
const (
	bootDisk  = "disk"
	bootCDROM = "cdrom"
	bootNIC   = "nic"
)

// bootDevice is a disk, CD drive or NIC with its Open Firmware path, by which fw_cfg names it.
type bootDevice struct {
	kind   string
	number int
	path   string
}

// bootDevices are those of a machine.
type bootDevices []bootDevice

// add notes a device. The format gives its path from the root complex on.
func (b *bootDevices) add(kind string, number int, format string, args ...any) {
	*b = append(*b, bootDevice{kind, number, "/pci@i0cf8/" + fmt.Sprintf(format, args...)})
}

// order makes fw_cfg's file of a Firmware.BootOrder. By default disks come before CD drives, so
// that an installer does not start again when it has finished.
func (b bootDevices) order(names []string) []byte {
	if len(names) == 0 {
		names = []string{bootDisk, bootCDROM}
	}
	sorted := slices.SortedStableFunc(slices.Values(b), func(x, y bootDevice) int { return x.number - y.number })
	var text []byte
	for _, name := range names {
		for i, d := range sorted {
			if d.path != "" && (name == d.kind || name == fmt.Sprint(d.kind, d.number)) {
				text, sorted[i].path = append(text, d.path+"\n"...), ""
			}
		}
	}
	return append(text, 0)
}
