package console

import (
	"fmt"

	"ringo/api/bundle"
	"ringo/node/vm"
	"ringo/storage/block"
)

// showDevices is the part of "vm show" about disks and NICs.
func showDevices(v *vm.VM, line func(key, format string, args ...any)) {
	reads, writes := v.Backends().DiskCounts(block.Read), v.Backends().DiskCounts(block.Write)
	for i := range v.Definition().Disks {
		counts := ""
		if i < len(reads) {
			counts = fmt.Sprintf("; %d reads, %d writes", reads[i].Requests, writes[i].Requests)
		}
		line(fmt.Sprintf("disk %d", i), "%s%s", source(&v.Definition().Disks[i]), counts)
	}
	for i, c := range v.Definition().CDROMs {
		line(fmt.Sprintf("cdrom %d", i), "%s", c.Source())
	}
	for i, d := range v.Definition().NICs {
		mac, s, ok := v.Backends().NICStats(i)
		counts := ""
		if ok {
			counts = fmt.Sprintf("; %d frames sent, %d received, %d dropped", s.Sent.Frames, s.Received.Frames, s.Sent.Dropped()+s.Received.Dropped())
		}
		options := unlessVirtio(string(d.Model))
		if d.VLAN != 0 {
			options += fmt.Sprint(", VLAN ", d.VLAN)
		}
		line(fmt.Sprintf("nic %d", i), "network %s, %s%s%s", d.Network, mac, options, counts)
	}
}

// unlessVirtio names a disk's bus or a NIC's model, behind a comma, if it is not the default.
func unlessVirtio(kind string) string {
	if kind == "" || kind == "virtio" {
		return ""
	}
	return ", " + kind
}

// source describes a disk's backend.
func source(d *bundle.Disk) string {
	text := d.Source() + unlessVirtio(string(d.Bus))
	if d.ReadOnly {
		text += ", read-only"
	}
	return text
}
