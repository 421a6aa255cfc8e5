package node

import (
	"slices"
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

// VolumeUsers gives for each POOL/NAME the VMs that have it, now or from their next start on, also
// those that the node has left out.
func (n *Node) VolumeUsers() map[string][]string {
	n.defs.change.Lock()
	defer n.defs.change.Unlock()
	users := map[string][]string{}
	for _, v := range n.diskUsers() {
		volumes := slices.Clone(v.BootVolumes())
		for _, d := range v.Disks {
			volumes = append(volumes, d.Volume)
		}
		for _, name := range volumes {
			if name != "" && !slices.Contains(users[name], v.Name) {
				users[name] = append(users[name], v.Name)
			}
		}
	}
	return users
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
