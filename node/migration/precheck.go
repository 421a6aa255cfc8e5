package migration

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/hv/migrate"
	"ringo/internal/jsonscan"
	"ringo/internal/limits"
	"ringo/internal/plural"
	"ringo/node/vm"
	"ringo/storage/pool"
)

// hello describes a VM to the destination. It is also the source's part of the precheck.
func (m *Manager) hello(v *vm.VM, sharesStorage bool) (*migrate.Hello, error) {
	d := v.Definition()
	if len(d.PCI) > 0 {
		return nil, migrate.PrecheckError{fmt.Sprintf("it has the PCI device %s of this machine, and %v", d.PCI[0].Device, vm.ErrAssigned)}
	}
	traits, err := v.Machine().Traits()
	if err != nil {
		return nil, err
	}
	text, _, err := m.env.VMs.Text(d.Name)
	if err != nil {
		return nil, err
	}
	h := &migrate.Hello{ID: rand.Text(), From: m.env.Config.Node().Name, VM: d.Name, Definition: string(text), Disks: map[int]uint64{}, Files: map[string]string{}}
	if h.Machine, err = json.Marshal(traits); err != nil {
		return nil, err
	}
	var found migrate.PrecheckError
	if !v.IsHA() {
		found = m.checkLocal(v)
	}
	for i := range d.Disks {
		switch k := &d.Disks[i]; {
		case k.Device != "":
			found = append(found, fmt.Sprintf("its disk %d is %s of this machine; move that disk to a pool first", i, k.Device))
		case m.env.VMs.InClusterPool(*k) && k.ReadOnly:
		case m.env.VMs.IsShared(*k) && sharesStorage:
			h.SharedImages = h.SharedImages || vm.IsSharedImage(*k)
		case m.env.VMs.IsShared(*k):
			found = append(found, fmt.Sprintf("its disk %d is %s on shared storage, with which it migrates only within its cluster, and once the upgrade is final", i, k.Volume+k.SAN))
		case !k.ReadOnly || k.Volume != "":
			h.Disks[i] = v.Backends().DiskSize(i)
		}
	}
	if found = append(found, m.describeMedia(h, d)...); len(found) > 0 {
		return nil, found
	}
	for _, name := range d.Files() {
		h.Files[name], _ = m.env.Config.FileChecksum(name)
	}
	return h, nil
}

// checkLocal finds what a VM of ringo.yaml would leave behind.
func (m *Manager) checkLocal(v *vm.VM) (found migrate.PrecheckError) {
	if why := m.env.Config.WouldReturn(v.Name()); why != "" {
		found = append(found, why)
	}
	if n := m.env.Snapshots(v.Name()); n > 0 {
		found = append(found, fmt.Sprintf("it has %s, which would stay here; delete its snapshots first", plural.Of(n, "snapshot")))
	}
	if v.Next() != nil {
		found = append(found, "its definition was changed since it was started; restart it, or change it back")
	}
	return found
}

// findings are the result of the destination's precheck.
type findings []string

func (f *findings) add(format string, args ...any) { *f = append(*f, fmt.Sprintf(format, args...)) }

// Obstacles implements migrate.Host. It is the destination's part of the precheck.
func (d *destination) Obstacles(h *migrate.Hello) []string {
	var found findings
	if err := d.VMs.Open(); err != nil {
		return []string{err.Error()}
	}
	if !d.awaitName(h.VM) {
		found.add("this node has a VM %s already", h.VM)
		return found
	}
	for name, want := range h.Files {
		if sum, ok := d.Config.FileChecksum(name); !ok {
			found.add("the bundle of this node lacks the file %s; put the same files into the bundles of both nodes", name)
		} else if sum != want {
			found.add("the file %s of this node's bundle has another content", name)
		}
	}
	if len(found) > 0 {
		return found
	}
	def, dry, err := d.VMs.DryRun(h.VM, []byte(h.Definition), nil)
	if wrong, ok := errors.AsType[bundle.Problems](err); ok {
		for _, p := range wrong {
			found.add("%v: %s", p.Err, p.Msg)
		}
		return found
	} else if err != nil {
		return []string{err.Error()}
	}
	defer dry.Close()
	if err := d.VMs.Fits(def); err != nil {
		found.add("%v", err)
	}
	var t hv.Traits
	if err := jsonscan.Unmarshal(h.Machine, limits.MigrationValues, &t); err != nil {
		found.add("%v: %v", migrate.ErrProtocol, err)
		return found
	}
	if def.CPUID.Baseline != "" || t.CPU == nil {
		found = append(found, dry.Misses(&t)...)
	} else {
		found = append(found, d.checkBaseline(h, &t)...)
	}
	if h.Epoch == 0 && slices.ContainsFunc(def.Disks, func(k bundle.Disk) bool { return !k.ReadOnly && d.VMs.InClusterPool(k) }) {
		if err := d.VMs.HA().Confirm(d.Life); err != nil {
			found.add("its volumes of cluster pools cannot be handed over: %v", err)
		}
	}
	return slices.Concat(found, d.checkDisks(h, def), d.checkMedia(h, def))
}

// staleTime is how long a migration waits for an earlier instance of its HA VM to go: a node that
// was partitioned learns only later that the VM has failed over.
const staleTime = 10 * time.Second

// awaitName reports whether the node has no VM of that name.
func (d *destination) awaitName(name string) bool {
	w := d.VMs.Watch()
	defer w.Close()
	for timeout := time.After(staleTime); ; {
		v, err := d.VMs.Find(name)
		if err != nil {
			return true
		}
		if !v.IsHA() {
			return false
		}
		select {
		case <-w.C:
		case <-timeout:
			return false
		}
	}
}

// checkBaseline is hv.VM.Misses for a VM with the CPU baseline of a cluster.
func (d *destination) checkBaseline(h *migrate.Hello, t *hv.Traits) []string {
	own, err := d.VMs.Offer()
	if err != nil {
		return []string{err.Error()}
	}
	if why := own.Takes(*t.CPU); why != "" {
		return []string{why + "; it can migrate after it was stopped and started"}
	}
	_, dry, err := d.VMs.DryRun(h.VM, []byte(h.Definition), t.CPU)
	if err != nil {
		return []string{err.Error()}
	}
	defer dry.Close()
	return dry.Misses(t)
}

func (d *destination) checkDisks(h *migrate.Hello, def *bundle.VM) (found findings) {
	if h.Epoch != 0 && !h.SharedImages && slices.ContainsFunc(def.Disks, vm.IsSharedImage) {
		found.add("the version of Ringo on %s would lose writes to the VM's qcow2 image on a LUN; shut the VM down and start it here", h.From)
	}
	for _, name := range def.BootVolumes() {
		if err := d.Storage.CheckBootVolume(name); err != nil {
			found.add("it boots from a volume that does not go with it: %v", err)
		}
	}
	for i := range def.Disks {
		name := def.Disks[i].Volume
		if name == "" {
			continue
		}
		_, copied := h.Disks[i]
		if p, volume, err := d.Pools.Volume(name); err != nil {
			found.add("%v", err)
		} else if shared := d.VMs.InClusterPool(def.Disks[i]); shared == copied {
			found.add("the pool of its volume %s is a cluster pool on one of the two nodes only", name)
		} else if shared {
			continue
		} else if slices.ContainsFunc(p.Volumes(), func(v pool.Info) bool { return v.Name == volume }) {
			found.add("this node has a volume %s already", name)
		} else if _, free := p.Space(); h.Disks[i] > free {
			found.add("the volume %s needs up to %d MiB, and the pool has %d MiB free", name, h.Disks[i]>>20, free>>20)
		}
	}
	return found
}
