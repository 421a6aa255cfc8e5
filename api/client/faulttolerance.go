package client

import (
	"context"
	"fmt"
	"time"

	"ringo/api/v1"
	"ringo/internal/wait"
)

// FaultToleranceEdits returns the edits that set or remove the keys
// fault-tolerant and secondary-site.
func FaultToleranceEdits(on bool, site string) (edits []v1.Edit) {
	set := func(key, value string, keep bool) {
		edits = append(edits, v1.Edit{Op: v1.EditSet, Key: key, Value: value}) // set it first: only an existing key can be removed
		if !keep {
			edits = append(edits, v1.Edit{Op: v1.EditRemove, Key: key})
		}
	}
	set("fault-tolerant", "true", on)
	set("secondary-site", site, site != "")
	return edits
}

// SetFaultTolerance turns fault tolerance on or off for an HA VM, by applying
// FaultToleranceEdits.
func (v VMs) SetFaultTolerance(ctx context.Context, name, version string, on bool, site string) error {
	_, err := v.Patch(ctx, name, version, v1.VMPatch{Edits: FaultToleranceEdits(on, site)})
	return err
}

// AwaitSecondary waits until a fault-tolerant VM is protected, and returns the
// node of its secondary. It returns "" if the VM is off. It fails once the VM
// has been without a secondary for a total of 15 s.
func (v VMs) AwaitSecondary(ctx context.Context, name string) (string, error) {
	const interval, patience = 250 * time.Millisecond, 15 * time.Second
	for without := time.Duration(0); wait.Sleep(ctx, interval); {
		x, err := v.Get(ctx, name)
		switch f := x.FaultTolerance; {
		case err != nil:
			return "", err
		case !x.Latest().FaultTolerant:
			return "", fmt.Errorf("the VM %s is not fault-tolerant", name)
		case f == nil:
			return "", nil
		case f.State == v1.FTProtected && f.MovingTo == "":
			return f.Secondary, nil
		case f.State == v1.FTUnprotected:
			without += interval
			if without >= patience {
				return "", fmt.Errorf("the VM %s has no secondary, and the cluster keeps trying: %s", name, f.Reason)
			}
		}
	}
	return "", ctx.Err()
}
