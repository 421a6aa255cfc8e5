package nodesim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	v1 "ringo/api/v1"
	definitions "ringo/config/settings"
	"ringo/internal/release"
	"ringo/storage/pool"
)

// change is an administrator's request about a VM.
type change struct {
	what string
	// runs says whether the VM is on meanwhile, and refused that the request has to fail.
	runs, refused bool
	// send makes the request. It calls pause where the administrator may do something else.
	send func(m *machine, pause func()) error
	// apply gives the model the result of the request through a machine.
	apply func(v *modelVM, m *machine)
	// again, if not nil, is what the administrator may ask of another node while the first does not answer.
	again func(*modelVM) change
	// partial says that a failure can leave it half done, so the administrator has to repeat it.
	partial bool
	// undo, if not nil, takes back a change that is refused only if the other nodes answer.
	undo func()
}

func (c *changer) request(method, path string, body any) func(*machine, func()) error {
	return func(m *machine, _ func()) error { return c.ask(m, method, path, body) }
}

// randomChange chooses one that fits a VM.
func (c *changer) randomChange(v *modelVM) change {
	x := pick(c.world, []func(*modelVM) change{
		c.changeProtection, c.changeProtection, c.changeProtection, c.rename, c.rename, c.edit, c.addDisk, c.removeDisk, c.moveVolume,
		c.snapshot, c.snapshot, c.snapshot, c.revert, c.revert, c.deleteSnapshot, c.backUp, c.backUp, c.backUp, c.deletePart,
		c.migrate, c.migrate, c.migrate, c.renameVolume, c.cloneTemplate,
		c.reboot, c.hibernate, c.hibernate, c.recreate, c.recreate,
	})(v)
	if x.send == nil {
		return c.randomChange(v)
	}
	return x
}

func (c *changer) hasNamesake(v *modelVM) bool {
	return slices.ContainsFunc(c.vms, func(o *modelVM) bool { return o != v && o.name == v.name })
}

// namesakeLeftCheckpoints reports whether the pool still has what the interrupted rename of a namesake has
// left. As an HA VM, v would list that.
func (c *changer) namesakeLeftCheckpoints(v *modelVM) bool {
	m := c.through(v)
	if m.released {
		return false
	}
	own, _ := m.up.Load().node.Snapshots.List(v.name)
	all := slices.DeleteFunc(m.pool().Volumes(), func(x pool.Info) bool { return !strings.HasPrefix(x.Name, v.name+"@") })
	return len(all) > len(own)
}

func (c *changer) changeProtection(v *modelVM) change {
	running := c.rand.IntN(2) == 0
	refused := running && c.layout.below(release.Level04)
	switch {
	case v.node == "":
		again := c.changeProtection
		if running { // the VM may have failed over, and would stay there
			again = nil
		}
		return change{
			what: "unprotect", runs: running, refused: refused, again: again, send: c.request(http.MethodPost, v.path()+"/unprotect", nil),
			apply: func(v *modelVM, m *machine) { v.node = m.name },
		}
	case c.hasNamesake(v) || c.namesakeLeftCheckpoints(v):
		return change{}
	}
	return change{
		what: "protect", runs: running, refused: refused, send: c.request(http.MethodPost, v.path()+"/protect", v1.Protect{}),
		apply: func(v *modelVM, _ *machine) { v.node = "" },
	}
}

// migrate moves a VM without HA, whose disks and snapshots are shared.
func (c *changer) migrate(v *modelVM) change {
	to := pick(c.world, c.current()).name
	if v.node == "" || v.node == to || c.hasNamesake(v) {
		return change{}
	}
	return change{
		what: "migrate to " + to, runs: c.rand.IntN(2) == 0, refused: c.layout.below(release.Level04), send: c.request(http.MethodPost, v.path()+"/move", v1.Move{To: to}),
		apply: func(v *modelVM, _ *machine) { v.node = to },
	}
}

func (c *changer) rename(v *modelVM) change {
	to, taken := c.unique("n"), pick(c.world, c.vms)
	refused := taken.node == "" && c.rand.IntN(4) == 0
	if refused {
		to = taken.name
	} else if v.node == "" {
		if c.renames == nil {
			c.renames = map[string]string{}
		}
		c.renames[to] = v.id
	}
	runs := !c.layout.below(release.Level05) && c.rand.IntN(2) == 0
	return change{
		what: "rename", runs: runs, refused: refused, again: c.rename, send: c.request(http.MethodPost, v.path()+"/rename", v1.Rename{Name: to}),
		apply: func(v *modelVM, _ *machine) { v.name = to },
	}
}

func (c *changer) patch(v *modelVM, e v1.Edit) func(*machine, func()) error {
	return c.request(http.MethodPatch, v.path(), v1.VMPatch{Edits: []v1.Edit{e}})
}

func (c *changer) edit(v *modelVM) change {
	revision := c.unique("r")
	return change{
		what: "edit", runs: c.rand.IntN(2) == 0, send: c.patch(v, v1.Edit{Op: definitions.OpSet, Key: "cmdline", Value: revision}),
		apply: func(v *modelVM, _ *machine) { v.revision = revision },
	}
}

// addDisk hot-plugs a new volume, or tries to take the volume of another VM on any node.
func (c *changer) addDisk(v *modelVM) change {
	if len(v.disks) > 2 {
		return change{}
	}
	other := pick(c.world, c.vms)
	volume, refused := other.disks[0], other != v && c.rand.IntN(3) == 0
	undo := func() {
		c.stop(v)
		_ = c.patch(v, v1.Edit{Op: definitions.OpRemove, Key: fmt.Sprintf("disks[%d]", len(v.disks))})(c.through(v), nil) // it may not be there
	}
	if !refused {
		volume, undo = c.newVolume(), nil
	}
	return change{
		what: "add a disk", runs: v.hotplug, refused: refused, undo: undo, send: c.patch(v, v1.Edit{Op: definitions.OpAdd, Key: "disks", Value: "{volume: " + volume + "}", YAML: true}),
		apply: func(v *modelVM, _ *machine) { v.disks, v.data = append(v.disks, volume), append(v.data, 0) },
	}
}

func (c *changer) removeDisk(v *modelVM) change {
	last := len(v.disks) - 1
	if last == 0 || v.disks[last] == rawDisk {
		return change{}
	}
	return change{
		what: "remove a disk", send: c.patch(v, v1.Edit{Op: definitions.OpRemove, Key: fmt.Sprintf("disks[%d]", last)}),
		apply: func(v *modelVM, _ *machine) { v.disks, v.data = v.disks[:last], v.data[:last] },
	}
}

func (c *changer) moveVolume(v *modelVM) change {
	to := v1.DiskMove{Volume: c.unique(poolName + "/v"), DeleteSource: c.rand.IntN(2) == 0}
	return change{
		what: "move a disk", runs: c.layout.below(release.Level04) || c.rand.IntN(2) == 0, refused: len(v.snapshots) > 0 && c.layout.below(release.Level04), send: c.request(http.MethodPost, v.path()+"/disks/0/move", to),
		apply: func(v *modelVM, _ *machine) {
			for name, then := range v.taken {
				if then.disks[0] == v.disks[0] {
					v.taken[name] = then.clone()
					v.taken[name].disks[0] = to.Volume
				}
			}
			v.disks[0] = to.Volume
		},
	}
}

func (c *changer) snapshot(v *modelVM) change {
	// Namesakes often choose the same name.
	name := fmt.Sprint("s", c.rand.IntN(2))
	return change{
		what: "snapshot", runs: c.rand.IntN(2) == 0, refused: v.taken[name] != nil || slices.Contains(v.disks, rawDisk),
		send: c.request(http.MethodPost, v.path()+"/snapshots", v1.NewSnapshot{Name: name, DisksOnly: true}),
		apply: func(v *modelVM, _ *machine) {
			v.taken[name] = v.clone()
			v.snapshots = slices.Sorted(maps.Keys(v.taken))
		},
	}
}

func (c *changer) revert(v *modelVM) change {
	if len(v.snapshots) == 0 {
		return change{}
	}
	name := pick(c.world, v.snapshots)
	then := v.taken[name]
	return change{
		what: "revert", runs: c.rand.IntN(2) == 0, partial: true, send: c.request(http.MethodPost, v.path()+"/snapshots/"+name+"/revert", nil),
		apply: func(v *modelVM, _ *machine) {
			v.revision, v.disks, v.data = then.revision, slices.Clone(then.disks), slices.Clone(then.data)
		},
	}
}

func (c *changer) deleteSnapshot(v *modelVM) change {
	if len(v.snapshots) == 0 {
		return change{}
	}
	name := pick(c.world, v.snapshots)
	return change{
		what: "delete a snapshot", runs: c.rand.IntN(2) == 0, send: c.request(http.MethodDelete, v.path()+"/snapshots/"+name, nil),
		apply: func(v *modelVM, _ *machine) {
			delete(v.taken, name)
			v.snapshots = slices.Sorted(maps.Keys(v.taken))
		},
	}
}

// deletePart tries to delete the snapshot of a disk alone, through any node.
func (c *changer) deletePart(v *modelVM) change {
	if len(v.snapshots) == 0 {
		return change{}
	}
	part := v.disks[0] + "@" + pick(c.world, v.snapshots)
	return change{what: "delete a part of a snapshot", refused: true, send: c.request(http.MethodDelete, "/v1/volumes/"+part, nil), apply: func(*modelVM, *machine) {}}
}

// backUp downloads all disks. If it succeeds they must be of one instant, and some backups are restored as a new VM.
func (c *changer) backUp(v *modelVM) change {
	runs, owner := c.rand.IntN(3) == 0, pick(c.world, []string{"", "abcd"})
	return change{what: "back up", runs: runs, refused: runs && slices.Contains(v.disks, rawDisk), apply: func(*modelVM, *machine) {}, send: func(m *machine, pause func()) error {
		ctx, cancel := context.WithTimeout(context.Background(), 2*recoveryTime)
		defer cancel()
		then, exports := v.clone(), m.api.Exports()
		opening, opened := context.WithTimeout(ctx, askTime)
		defer opened()
		x, err := exports.Open(opening, v.name, v1.NewExport{Owner: owner})
		c.logf("%s opens a backup of %s: %v", m.name, v.name, err)
		if err != nil {
			return err
		}
		pause()
		reading, read := context.WithTimeout(ctx, askTime)
		defer read()
		images := make([][]byte, len(x.Disks))
		for i, d := range x.Disks {
			images[i] = make([]byte, d.Size)
			err = errors.Join(err, exports.Download(reading, v.name, x.ID, d, 0, false, func(at, zeroes uint64, data []byte) error {
				copy(images[i][at+zeroes:], data)
				return nil
			}))
		}
		err = errors.Join(err, exports.Close(reading, v.name, x.ID))
		c.logf("the backup ends: %v", err)
		if err != nil {
			return err
		}
		for i, fill := range then.data {
			for _, at := range modelOffsets {
				if images[i][at] != fill {
					c.failf("a backup of %s has %d on disk %d, not %d", v.name, images[i][at], i, fill)
				}
			}
		}
		if len(c.vms) < maxModelVMs && !slices.Contains(v.disks, rawDisk) {
			c.later = func() { c.restore(then, x, images) }
		}
		return nil
	}}
}

// restore makes a local VM of a backup.
func (c *changer) restore(v *modelVM, x v1.Export, images [][]byte) {
	m, text := pick(c.world, c.current()), x.Text
	v.name = c.unique("n")
	v.node = m.name
	v.id = c.unique("vm")
	v.snapshots = nil
	v.taken = map[string]*modelVM{}
	edits := []definitions.Edit{{Op: definitions.OpSet, Key: "name", Value: v.name}, {Op: definitions.OpSet, Key: "notes", Value: v.id}}
	if strings.Contains(text, "uuid:") {
		edits = append(edits, definitions.Edit{Op: definitions.OpRemove, Key: "uuid"})
	}
	var err error
	for i, image := range images {
		name := fmt.Sprint(v.name, "-", i)
		err = errors.Join(err, m.pool().Import(name, uint64(len(image)), bytes.NewReader(image)))
		v.disks[i] = poolName + "/" + name
		edits = append(edits, definitions.Edit{Op: definitions.OpSet, Key: fmt.Sprintf("disks[%d].volume", i), Value: v.disks[i]})
	}
	for _, e := range edits {
		edited, failed := e.Apply([]byte(text))
		text, err = string(edited), errors.Join(err, failed)
	}
	c.logf("%s restores the backup as %s", m.name, v.name)
	if err = errors.Join(err, m.api.Exports().Restore(c.t.Context(), v1.RestoreVM{Name: v.name, Text: text, NVRAM: x.NVRAM})); err != nil {
		c.failf("without a new fault: %v", err)
	}
	c.vms = append(c.vms, v)
	c.verifyAndWrite(v, c.start(v, m))
}
