package nodesim

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/internal/vmid"
	"ringo/node/health"
	"ringo/storage/block"
)

const (
	modelDiskSize = 256 << 10
	rawDisk       = "raw/1"
)

// modelOffsets are where a model VM writes on each disk.
var modelOffsets = []uint64{0, 128 << 10}

// record is what an administrator sees of a VM.
type record struct {
	name      string
	node      string // that has it; empty for an HA VM
	revision  string // of its definition
	disks     []string
	snapshots []string // the snapshots that users took, sorted
}

func (r record) equal(o record) bool { return fmt.Sprint(r) == fmt.Sprint(o) }

// modelVM is a VM that the administrator changes. Its id is in its notes, so it is found under any name.
type modelVM struct {
	record
	id      string
	hotplug bool
	data    []byte              // the byte that fills modelOffsets, for each disk
	taken   map[string]*modelVM // by snapshot
}

func (v *modelVM) path() string { return "/v1/vms/" + v.name }

func (v *modelVM) clone() *modelVM {
	c := *v
	c.disks = slices.Clone(v.disks)
	c.snapshots = slices.Clone(v.snapshots)
	c.data = slices.Clone(v.data)
	c.taken = maps.Clone(v.taken)
	return &c
}

// guestDisk reads a disk of a running VM, or writes and flushes.
type guestDisk func(write bool, data []byte, offset uint64) error

var errNoDisk = errors.New("the VM has no such disk")

// diskOf returns a disk of a VM that runs on the machine; nil if it does not.
func (m *machine) diskOf(name string, i int) guestDisk {
	if old := m.oldBoot.Load(); old != nil {
		return old.disk(name, i)
	}
	for _, run := range (&guest{w: m.w, name: name}).running() {
		if run.on != m {
			continue
		}
		return func(write bool, data []byte, offset uint64) error {
			d := run.vm.Backends().Disk(i)
			switch {
			case d == nil:
				return errNoDisk
			case write:
				return errors.Join(block.WriteAt(d, data, offset), block.Sync(d))
			}
			return block.ReadAt(d, data, offset)
		}
	}
	return nil
}

// clusterState returns a copy of the machine's; nil if it has none, or runs the released version.
func (m *machine) clusterState() (s *state.State) {
	if b := m.up.Load(); b != nil {
		if encoded, err := member.Read(b.member, agent.View.Encode); err == nil {
			s, _ = state.Decode(encoded) // it is this version's
		}
	}
	return s
}

// current returns the machines that are up with this version.
func (w *world) current() []*machine {
	return slices.DeleteFunc(slices.Clone(w.machines), func(m *machine) bool { return m.up.Load() == nil })
}

func (w *world) machine(name string) *machine {
	return w.machines[slices.IndexFunc(w.machines, func(m *machine) bool { return m.name == name })]
}

// hostOfVM returns the machine on which a VM runs; nil if there is none.
func (w *world) hostOfVM(v *modelVM) (host *machine) {
	for _, m := range w.machines {
		if m.diskOf(v.name, 0) == nil || v.node != "" && v.node != m.name {
			continue
		}
		if host != nil {
			w.failf("%s runs on %s and on %s", v.name, host.name, m.name)
		}
		host = m
	}
	return host
}

// survey returns all copies of the VMs that the nodes and the cluster have, by id.
func (w *world) survey() map[string][]record {
	found := map[string][]record{}
	add := func(m *machine, node, name string, id vmid.ID, text []byte) {
		n := m.up.Load().node
		d, err := n.VMs.Validate(name, text)
		if err != nil {
			w.failf("the definition of %s: %v", name, err)
			return
		}
		if d.Notes == "" {
			return
		}
		w.checkID(d.Notes, id, n.Level())
		r := record{name: name, node: node, revision: d.Cmdline}
		for _, k := range d.Disks {
			r.disks = append(r.disks, k.Volume+k.SAN)
		}
		all, _ := n.Snapshots.List(name)
		for _, s := range all {
			if !strings.Contains(s.Name, "+") && s.Problem == "" {
				r.snapshots = append(r.snapshots, s.Name)
			}
		}
		slices.Sort(r.snapshots)
		found[d.Notes] = append(found[d.Notes], r)
	}
	for _, m := range w.current() {
		for _, v := range m.up.Load().node.VMs.Local() {
			text, _, _ := m.up.Load().node.VMs.Text(v.Name())
			add(m, m.name, v.Name(), v.ID(), text)
		}
	}
	first := w.current()[0]
	for _, v := range first.clusterState().VMs {
		add(first, "", v.Name, v.Identity.ID(), []byte(v.Definition))
	}
	return found
}

// newDefinition returns the definition of a model VM with one new volume.
func (c *changer) newDefinition(name string) v1.Definition {
	d := definition(name, v1.DefinedDisk{Volume: c.newVolume()})
	d.Notes, d.Cmdline, d.Autostart = c.unique("vm"), "r0", false
	return d
}

// modelOf returns the model of a VM that was just created on a machine.
func modelOf(d v1.Definition, m *machine) *modelVM {
	v := &modelVM{name: d.Name, node: m.name, revision: d.Cmdline, id: d.Notes, hotplug: d.Machine != "", taken: map[string]*modelVM{}}
	for _, k := range d.Disks {
		v.disks, v.data = append(v.disks, k.Volume+k.SAN), append(v.data, 0)
	}
	return v
}

// define creates a VM with one volume on a machine, and protects it unless it is to stay local.
func (c *changer) define(m *machine, name string, local bool, change func(*v1.Definition)) {
	d := c.newDefinition(name)
	change(&d)
	v := modelOf(d, m)
	if slices.ContainsFunc(c.vms, func(other *modelVM) bool { return other.name == name }) {
		c.defineNamesake(m, d)
	} else {
		c.must(m, http.MethodPost, "/v1/vms", d)
	}
	if !local {
		c.must(m, http.MethodPost, v.path()+"/protect", v1.Protect{})
		v.node = ""
	}
	c.vms = append(c.vms, v)
}

// defineNamesake gives a machine a VM although another has one of that name, as a join or a partition can.
func (w *world) defineNamesake(m *machine, d v1.Definition) {
	w.must(m, http.MethodPost, "/v1/vms", withName(d, "namesake"))
	n := m.up.Load().node
	v, err := n.VMs.Find("namesake")
	require.NoError(w.t, err)
	require.NoError(w.t, n.Editor.Rename(v, d.Name))
	time.Sleep(time.Second)
}

func withName(d v1.Definition, name string) v1.Definition {
	d.Name = name
	return d
}

// hasProblem reports whether the machine's node or its membership has a problem of that kind.
func (m *machine) hasProblem(kind health.Kind) bool {
	b := m.up.Load()
	return slices.ContainsFunc(slices.Concat(b.node.Problems(), b.member.Problems()), func(p health.Problem) bool { return p.Kind == kind })
}

// unique returns a name that has not been used.
func (c *changer) unique(prefix string) string {
	c.count++
	return fmt.Sprint(prefix, c.count)
}

// newVolume creates one, and returns its POOL/NAME when all nodes know it.
func (c *changer) newVolume() string {
	name := c.unique(poolName + "/v")
	c.insist(c.current()[0], http.MethodPost, "/v1/volumes", v1.NewVolume{Name: name, Size: modelDiskSize})
	time.Sleep(100 * latency)
	return name
}

// through returns a machine that takes requests for a VM.
func (c *changer) through(v *modelVM) *machine {
	if v.node != "" {
		return c.machine(v.node)
	}
	return pick(c.world, c.current())
}

// insist repeats a request that has to succeed soon.
func (c *changer) insist(m *machine, method, path string, body any) {
	var err error
	for range 12 {
		if err = c.askPatiently(m, method, path, body); err == nil {
			return
		}
		time.Sleep(5 * time.Second)
	}
	c.failf("without a new fault: %v", err)
}

func (c *changer) stop(v *modelVM) {
	if v.node == "" || c.hostOfVM(v) != nil {
		c.insist(c.through(v), http.MethodPost, v.path()+"/stop", nil)
		time.Sleep(time.Second)
	}
}

// start starts a VM, and returns where it runs.
func (c *changer) start(v *modelVM, through *machine) *machine {
	for end := time.Now().Add(recoveryTime); time.Now().Before(end) && !c.failed.Load(); {
		_ = c.ask(through, http.MethodPost, v.path()+"/start", nil) // it may be on already
		for range 50 {
			if host := c.hostOfVM(v); host != nil {
				return host
			}
			time.Sleep(100 * time.Millisecond)
		}
	}
	c.failf("%s does not start", v.name)
	return nil
}

// verifyAndWrite requires that the disks of a running VM have the model's data, and gives them new data.
func (c *changer) verifyAndWrite(v *modelVM, host *machine) {
	for i := 0; i < len(v.disks) && host != nil; i++ {
		c.count++
		disk, fill, got := host.diskOf(v.name, i), byte(1+c.count%255), make([]byte, blockSize)
		for _, at := range modelOffsets {
			if err := disk(false, got, at); err != nil || !bytes.Equal(got, bytes.Repeat(v.data[i:i+1], blockSize)) {
				c.failf("%s reads %d from %s, not %d: %v", v.name, got[0], v.disks[i], v.data[i], err)
			}
			if err := disk(true, bytes.Repeat([]byte{fill}, blockSize), at); err != nil {
				c.failf("%s cannot write to %s: %v", v.name, v.disks[i], err)
			}
		}
		v.data[i] = fill
	}
}
