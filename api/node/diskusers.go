package node

import (
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/api/bundle"
)

// diskUsers are all definitions that have a claim to a device or a volume: those that VMs run
// with or will, and those of VMs that the node has left out. The caller holds change.
func (n *Node) diskUsers() (all []*bundle.VM) {
	for _, v := range n.VMs() {
		all = append(all, v.def(), v.newest())
	}
	if b := n.defs.with; b != nil {
		for i := range b.VMs {
			all = append(all, &b.VMs[i])
		}
	}
	for _, name := range n.defs.left {
		text, _, _ := n.defs.vm(name)
		all = append(all, disksIn(name, text))
	}
	return all
}

// disksIn reads the devices and volumes out of a definition that is not valid as a whole.
func disksIn(name string, definition []byte) *bundle.VM {
	var d struct {
		Disks []struct{ Device, Volume string }
	}
	_ = yaml.Load(definition, &d) // what could be read counts
	v := &bundle.VM{Name: name}
	for _, k := range d.Disks {
		v.Disks = append(v.Disks, bundle.Disk{Device: strings.TrimSpace(k.Device), Volume: strings.TrimSpace(k.Volume)})
	}
	return v
}
