package nodesim

import (
	"fmt"
	"net/http"
	"slices"

	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/internal/release"
	"ringo/internal/vmid"
)

// checkID requires that a model VM keeps the first ID that it was seen with, and that no other has ever had that.
func (w *world) checkID(model string, id vmid.ID, level release.Level) {
	if (id != "") != (level >= release.Level05) {
		w.failf("%s has the ID %q at the level %v", model, id, level)
	}
	if id == "" || w.ids[model] == id {
		return
	}
	if first := w.ids[model]; first != "" {
		w.failf("%s had the ID %s, and has %s now", model, first, id)
	}
	for other, taken := range w.ids {
		if taken == id {
			w.failf("%s has got the ID of %s", model, other)
		}
	}
	w.ids[model] = id
}

// recreate deletes a VM, which leaves its snapshots behind, and creates another under its name.
func (c *changer) recreate(v *modelVM) change {
	if c.dead != nil || c.layout.below(release.Level05) || c.hasNamesake(v) || slices.Contains(v.disks, rawDisk) {
		return change{}
	}
	c.survey() // notes its ID
	old, d := v.clone(), c.newDefinition(v.name)
	c.deleted = append(c.deleted, old)
	var at *machine // which gets the new VM
	return change{
		what: "delete and create", partial: true,
		apply: func(v *modelVM, m *machine) { *v = *modelOf(d, m) },
		send: func(m *machine, _ func()) error {
			if at == nil {
				at = m
			}
			if err := unlessAbsent(c.ask(at, http.MethodDelete, "/v1/vms/"+c.ids[old.id].Selector(), nil)); err != nil {
				return err
			}
			err := c.ask(at, http.MethodPost, "/v1/vms", d)
			if err == nil || v1.CodeOf(err) == errcode.Exists { // the first attempt has created it, or look misses it
				return nil
			}
			return fmt.Errorf("after the deletion: %s", err.Error()) // no refusal, since that would mean no change
		},
	}
}
