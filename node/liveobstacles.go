package node

import (
	"slices"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/node/vm"
)

// Obstacle is a reason against a live restart. docs/operate/live-restart.md explains each kind.
type Obstacle struct{ Kind, Text string }

type obstacles []Obstacle

func (all *obstacles) add(kind, format string, args ...any) {
	*all = append(*all, Obstacle{kind, advice.Sprintf(format, args...)})
}

// LiveObstacles lists all that stands in the way of RestartLive.
func (n *Node) LiveObstacles() []Obstacle {
	n.updating.Lock()
	defer n.updating.Unlock()
	all := n.obstaclesButImage()
	if n.host.Live == nil || n.host.Live.Check() != nil {
		return all
	}
	if _, err := n.nextLiveImage(); err != nil {
		all.add("image", "%v", err)
	}
	return all
}

func (n *Node) obstaclesButImage() (all obstacles) {
	if n.host.Live == nil {
		all.add("machine", "the machine has no way to restart without its firmware")
	} else if err := n.host.Live.Check(); err != nil {
		all.add("machine", "%v", err)
	}
	if n.Config.Store().Disk() == nil {
		all.add("settings", "it has no usable node.state, from which the next start would read its VMs")
	}
	if n.HA.InCluster() {
		all.add("cluster", "it is a member of a cluster")
	}
	if len(n.DriverVMs.VMs()) > 0 {
		all.add("driver-vm", "it has driver VMs")
	}
	if n.HasVirtualFunctions() {
		all.add("passthrough", "it has devices with virtual functions")
	}
	if n.GoingDown() {
		all.add("busy", "it is about to restart or power off")
	}
	for _, v := range n.VMs.List() {
		if err := v.CheckSettled(); err != nil {
			all.add("busy", "%v", err)
		}
		if vm.IsOn(v.Machine().State()) {
			n.addObstaclesOf(v, &all)
		}
	}
	s := n.Overcommit.Status()
	if evicted := s.VMs.Compressed + s.VMs.Shared + s.VMs.Swapped; evicted > s.Pool-min(s.Pool, s.Lent) {
		all.add("evicted-memory", "%d MiB of its VMs are compressed or swapped, and do not fit into its free RAM", evicted>>20)
	}
	return all
}

// HasVirtualFunctions reports whether the settings give a device virtual functions.
func (n *Node) HasVirtualFunctions() bool {
	return slices.ContainsFunc(n.Config.Node().PCI, func(d bundle.PCIDevice) bool { return d.VFs > 0 })
}

func (n *Node) addObstaclesOf(v *vm.VM, all *obstacles) {
	d := v.Definition()
	if vm.CheckSavable(d) != nil {
		all.add("passthrough", "the VM %s has a PCI or USB device of the machine", d.Name)
	}
	if why := v.Backends().Waiting(); why != "" {
		all.add("storage", "the VM %s %s", d.Name, why)
	}
	for _, k := range d.DisksAndMedia() {
		if why := n.whyNotAtHand(&k); why != "" {
			all.add("storage", "the VM %s has %s, %s", d.Name, k.Source(), why)
		}
	}
	for _, nic := range d.NICs {
		behindNAT := func(w bundle.Network) bool { return w.Name == nic.Network && w.NAT.Enabled() }
		if slices.ContainsFunc(n.Config.Bundle().Networks, behindNAT) {
			all.add("nat", "the VM %s is in the NAT network %s, whose connections would end", d.Name, nic.Network)
		}
	}
}

// whyNotAtHand says why the next start could not open a disk at once; "" if it can.
func (n *Node) whyNotAtHand(d *bundle.Disk) string {
	switch {
	case d.SAN != "" || d.Share != "" || d.Backup != "":
		return "which the node reaches over a network"
	case d.Volume != "" && n.Pools.IsEncrypted(d.Volume):
		return "whose pool is encrypted"
	}
	return ""
}
