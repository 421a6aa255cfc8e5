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

// LiveObstacles lists all that stands in the way of RestartLive with the same VMs to shut down.
func (n *Node) LiveObstacles(shutDown ...string) ([]Obstacle, error) {
	n.updating.Lock()
	defer n.updating.Unlock()
	given, err := n.findGivenUp(shutDown)
	if err != nil {
		return nil, err
	}
	all := n.obstaclesButImage(given)
	if n.host.Live == nil || n.host.Live.Check() != nil {
		return all, nil
	}
	if _, err := n.nextLiveImage(); err != nil {
		all.add("image", "%v", err)
	}
	return all, nil
}

func (n *Node) obstaclesButImage(givenUp map[*vm.VM]bool) (all obstacles) {
	if n.host.Live == nil {
		all.add("machine", "the machine has no way to restart without its firmware")
	} else if err := n.host.Live.Check(); err != nil {
		all.add("machine", "%v", err)
	}
	if n.Config.Store().Disk() == nil {
		all.add("settings", "it has no usable node.state, from which the next start would read its VMs")
	}
	if c := n.liveCluster(); c != nil {
		all = append(all, c.Obstacles()...)
	}
	for _, name := range n.VMs.FaultTolerant() {
		all.add("fault-tolerant", "it has a copy of the fault-tolerant VM %s", name)
	}
	if !n.DriverVMs.Ready() {
		all.add("driver-vm", "its driver VMs are not ready")
	}
	if n.HasVirtualFunctions() {
		all.add("passthrough", "it has devices with virtual functions")
	}
	if n.GoingDown() {
		all.add("busy", "it is about to restart or power off")
	}
	var ramDisks uint64
	for _, v := range n.VMs.List() {
		if err := v.CheckSettled(); err != nil {
			all.add("busy", "%v", err)
		}
		if vm.IsOn(v.Machine().State()) && !givenUp[v] {
			addObstaclesOf(v, &all)
			ramDisks += v.RAMDiskBytes()
		}
	}
	if free := n.host.FreeFrames; free != nil && ramDisks > free() {
		all.add("ram-disks", "its running VMs have %d MiB in RAM disks, and a copy does not fit into its free RAM", ramDisks>>20)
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

func addObstaclesOf(v *vm.VM, all *obstacles) {
	d := v.Definition()
	if vm.CheckSavable(d) != nil {
		all.add("passthrough", "the VM %s has a PCI or USB device of the machine", d.Name)
	}
	if why := v.Backends().Waiting(); why != "" {
		all.add("storage", "the VM %s %s", d.Name, why)
	}
}
