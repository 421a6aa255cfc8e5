package nodesim

import (
	"context"
	"net/http"
	"slices"

	v1 "ringo/api/v1"
	"ringo/internal/release"
)

// unlessAbsent is for the repetition of a request that may have taken effect.
func unlessAbsent(err error) error {
	if err != nil && v1.CodeOf(err).Status() == http.StatusNotFound {
		return nil
	}
	return err
}

// renameVolume renames the volume of the VM's first disk. It needs an answer from each node.
func (c *changer) renameVolume(v *modelVM) change {
	if c.dead != nil {
		return change{}
	}
	from, to := v.disks[0], c.unique(poolName+"/v")
	refused := len(v.snapshots) > 0 || c.layout.below(release.Level04)
	return change{
		what: "rename a volume", refused: refused, partial: !refused, apply: func(v *modelVM, _ *machine) { v.disks[0] = to },
		send: func(m *machine, _ func()) error {
			return unlessAbsent(c.ask(m, http.MethodPost, "/v1/volumes/"+from+"/rename", v1.VolumeRename{Name: to}))
		},
	}
}

// cloneTemplate converts a VM to a template, makes a linked clone of its disks, deletes that, and converts it back.
// Wherever a fault interrupts that, the VM has to run with its data afterwards.
func (c *changer) cloneTemplate(v *modelVM) change {
	if c.dead != nil || c.layout.below(release.Level04) || len(v.snapshots) > 0 || slices.Contains(v.disks, rawDisk) {
		return change{}
	}
	clone := c.unique("linked")
	back := func(m *machine) error {
		var volumes []v1.Volume
		err := unlessAbsent(c.askPatiently(m, http.MethodDelete, "/v1/vms/"+clone, nil))
		if err == nil {
			ctx, cancel := context.WithTimeout(context.Background(), askTime)
			defer cancel()
			volumes, err = m.api.Volumes().List(ctx)
		}
		for _, volume := range volumes {
			if err == nil && volume.Base != "" {
				err = c.askPatiently(m, http.MethodDelete, "/v1/volumes/"+volume.Name, nil)
			}
		}
		if err != nil {
			return err
		}
		return c.askPatiently(m, http.MethodPut, v.path()+"/template", v1.Conversion{})
	}
	var at *machine // which gets the clone
	return change{
		what: "make a linked clone", apply: func(*modelVM, *machine) {},
		send: func(m *machine, _ func()) error {
			at = m
			if err := c.ask(m, http.MethodPut, v.path()+"/template", v1.Conversion{Template: true}); err != nil {
				return err
			}
			n := v1.Provision{Name: clone, Linked: true, Notes: clone}
			if err := c.askPatiently(m, http.MethodPost, v.path()+"/provision", n); err != nil {
				return err
			}
			return back(m)
		},
		undo: func() {
			if err := back(at); err != nil {
				c.failf("without a new fault: %v", err)
			}
		},
	}
}
