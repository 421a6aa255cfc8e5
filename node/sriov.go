package node

import (
	"fmt"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/internal/passthrough"
)

// checkVFs returns why a device could not have the virtual functions of its entry at the node's next start.
func (n *Node) checkVFs(d passthrough.Device, e *bundle.PCIDevice) error {
	const classNVMe, classNetwork = 0x0108, 0x02
	if n.host.SRIOV == nil {
		return errcode.Conflict.Errorf("it has no SR-IOV")
	}
	switch err := n.host.SRIOV.CheckVFs(d.Address, e.VFs); {
	case err != nil || d.Class>>8 == classNVMe:
		return err
	case d.Class>>16 != classNetwork:
		return errcode.Conflict.Errorf("only NVMe controllers and NICs can have virtual functions")
	case d.Driver != "" && e.Use != bundle.UseDriverVM:
		return errcode.Conflict.Errorf("its driver %s has no SR-IOV; give it the use %s", d.Driver, bundle.UseDriverVM)
	}
	return nil
}

// createVFs follows node.pci at the node's start, before the NICs' driver VMs claim their devices.
func (n *Node) createVFs(b *bundle.Bundle) {
	failed := map[string]error{}
	for _, d := range n.pciDevices() {
		e := b.Node.PCIFor(d.Address, d.Vendor, d.Product)
		if e == nil || e.VFs == 0 {
			continue
		}
		err := n.checkVFs(d, e)
		if err == nil {
			err = n.host.SRIOV.CreateVFs(d.Address, e.VFs)
		}
		failed[d.Address] = err
		if err != nil {
			n.Log.Errorf("node.pci: %s at %s gets no virtual functions: %v", e.Name, d.Address, err)
		} else {
			n.Log.Infof("node.pci: %s at %s has %d virtual functions", e.Name, d.Address, e.VFs)
		}
	}
	tx := n.Config.Lock()
	defer tx.Unlock()
	n.vfErrors = failed
}

// vfRemark says why a device has other virtual functions than its entry, which may be nil, asks for. The
// configuration's lock is held.
func (n *Node) vfRemark(d passthrough.Device, e *bundle.PCIDevice) string {
	wanted := 0
	if e != nil {
		wanted = e.VFs
	}
	switch err := n.vfErrors[d.Address]; {
	case wanted == d.VFs:
		return d.Remark
	case err != nil:
		return fmt.Sprintf("it got no virtual functions at the node's start: %v", err)
	}
	return fmt.Sprintf("it has %d virtual functions from the node's next start on", wanted)
}
