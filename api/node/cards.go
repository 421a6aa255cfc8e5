package node

import (
	"errors"
	"fmt"
	"strings"

	"ringo/api/bundle"
	hw "ringo/machine"
	"ringo/storage/block"
	"ringo/storage/qos"
)

// cards opens what is behind the VM's disks and network cards, for one run.
func (vm *VM) cards(b *bundle.Bundle, v *bundle.VM) (c *hw.Cards, err error) {
	n := vm.node
	var disks []*block.Handle
	c = &hw.Cards{}
	defer func() {
		if err != nil {
			err = errors.Join(err, c.Close())
		}
	}()
	vm.mu.Lock()
	elsewhere := vm.arrives
	vm.mu.Unlock()
	var images []*pendingImage
	var limiters []*qos.Limiter
	for i := range v.Disks {
		d := &v.Disks[i]
		var disk *block.Handle
		switch {
		case d.SAN == "":
			disk, err = n.drives.open(b, v, d, vm.heap)
		case elsewhere && sharedImage(*d):
			var p *pendingImage
			if p, err = vm.openPending(b, d); err == nil {
				disk, images = block.NewHandle(p, false, p.Close), append(images, p)
			}
		default:
			disk, err = vm.openLUN(d, elsewhere)
			if err == nil && d.Format == bundle.FormatQcow2 {
				disk, err = image(b, d, disk, vm.heap)
			}
		}
		if errors.Is(err, ErrSAN) {
			return c, v.Problem(fmt.Sprintf("disks[%d]", i), ErrSAN, "%s", strings.TrimPrefix(err.Error(), ErrSAN.Error()+": "))
		}
		if err != nil {
			return c, v.Problem(fmt.Sprintf("disks[%d]", i), bundle.ErrValue, "%v", err)
		}
		disks = append(disks, disk)
		c.Disks = append(c.Disks, hw.Disk{
			Disk: disk, Name: d.Source(), Serial: d.Serial, Hold: d.OnError == bundle.ErrorHold, InMemory: d.RAM != 0 || d.Image != "",
			OnHold: func(why error) { vm.held(d.Source(), why) },
		})
		if l := limiter(disk, d); l != nil {
			c.Disks[i].Limited, limiters = l, append(limiters, l)
		}
	}
	if v.CloudInit != nil {
		disk, err := n.drives.cloudInit(b, v)
		if err != nil {
			return c, v.Problem("cloud-init", bundle.ErrValue, "%v", err)
		}
		c.Disks = append(c.Disks, hw.Disk{Disk: disk, InMemory: true})
	}
	failed := func(p any, stack []byte) {
		n.log.Errorf("VM %s: a network card failed: %v\n%s", v.Name, p, stack)
	}
	for i := range v.NICs {
		nic, err := n.plug(v, i, elsewhere, failed)
		if err != nil {
			return c, v.Problem(fmt.Sprintf("nics[%d]", i), bundle.ErrValue, "%v", err)
		}
		c.NICs = append(c.NICs, nic)
	}
	vm.mu.Lock()
	vm.disks, vm.images, vm.limiters = disks, images, limiters
	vm.mu.Unlock()
	return c, nil
}

// DiskCounts is what the guest asked of a disk since the VM was started last, for
// each of the definition's disks; nil before the first start.
func (vm *VM) DiskCounts(o block.Op) []block.Count {
	vm.mu.Lock()
	defer vm.mu.Unlock()
	var all []block.Count
	for _, d := range vm.disks {
		all = append(all, d.Count(o))
	}
	return all
}

// Disk is a disk of the last start as the guest has it; nil if there is none of that number.
func (vm *VM) Disk(i int) block.Disk {
	vm.mu.Lock()
	defer vm.mu.Unlock()
	if i < 0 || i >= len(vm.disks) {
		return nil
	}
	return vm.disks[i]
}

// Networks are the node's networks in the order of ringo.yaml.
func (n *Node) Networks() []*Network {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.networks
}

// HostDisks and HostNICs are those of the machine, whether they are used or not.
func (n *Node) HostDisks() []HostDisk { return n.drives.disks() }
func (n *Node) HostNICs() []HostNIC   { return n.host.NICs }
