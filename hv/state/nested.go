package state

import (
	"fmt"

	"ringo/snapshot"
	"ringo/vcpu"
)

var schemaNested = snapshot.Schema{Name: "nested", Version: 1}

// Nested is the snapshot.Snapshotter of a vCPU's virtualization state. Its section follows the vCPU's own, which has
// the registers of the level that was running. The first field is the vendor, and the backend writes the others.
type Nested struct {
	Vendor string // "svm" or "vmx"
	VCPU   vcpu.Nester
}

// Schema implements snapshot.Snapshotter.
func (Nested) Schema() snapshot.Schema { return schemaNested }

// Save implements snapshot.Snapshotter.
func (n Nested) Save(e *snapshot.Encoder) error {
	e.String("vendor", n.Vendor)
	n.VCPU.SaveNesting(e)
	return e.Err()
}

// Restore implements snapshot.Snapshotter.
func (n Nested) Restore(from snapshot.Schema, d *snapshot.Decoder) error {
	if err := from.Require(schemaNested); err != nil {
		return err
	}
	if vendor := d.String("vendor", 16); d.Err() == nil && vendor != n.Vendor {
		return fmt.Errorf("%w: the inner hypervisor uses %q, and this host has %q", snapshot.ErrField, vendor, n.Vendor)
	}
	if err := n.VCPU.RestoreNesting(d); err != nil {
		return err
	}
	return d.Done()
}
