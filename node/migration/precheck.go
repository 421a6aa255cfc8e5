package migration

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/hv"
	"ringo/hv/migrate"
	"ringo/internal/jsonscan"
	"ringo/internal/limits"
	"ringo/node/snapshot"
	"ringo/node/vm"
)

// findings are the result of the destination's precheck.
type findings []string

func (f *findings) add(format string, args ...any) { *f = append(*f, advice.Sprintf(format, args...)) }

// Obstacles implements migrate.Host. It is the destination's part of the precheck.
func (d *destination) Obstacles(h *migrate.Hello) []string {
	var found findings
	if err := d.VMs.Open(); err != nil {
		return []string{advice.Text(err)}
	}
	if h.Secondary {
		if err := d.admitSecondary(h); err != nil {
			return []string{advice.Text(err)}
		}
	}
	if !d.awaitName(h.VM, h.VMKey()) {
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
	if err != nil {
		return problemsOf(err)
	}
	defer dry.Close()
	m, err := manifestOf(h)
	if err != nil {
		return []string{advice.Text(err)}
	}
	if id := m.Identity.ID(); id != "" {
		if _, absent := d.VMs.Identity(id.Selector()); absent == nil || d.VMs.TakenBy(id) != "" {
			return []string{"this node or its cluster has a copy of the VM already, under another name; delete that first"}
		}
	}
	d.addDisks(m, h, def)
	if !h.Stopped {
		found = d.checkMachine(h, def, dry)
	} else {
		found = problemsOf(d.VMs.CanEverKeepCPUs(def))
		if def.Nested {
			found = append(found, problemsOf(d.VMs.CheckNesting(nil, 0))...)
		}
	}
	if m.Stored && d.Stateless() {
		found.add("this node has no node.state, and would lose the VM at its next restart; name a disk there, or migrate the VM by hand")
	}
	for _, group := range d.Config.Bundle().LostGroups(def, h.Firewall) {
		found.add("it would lose its firewall: this node has no firewall group %s with a tag of the VM; define that, in a cluster for all nodes", limits.Quote(group))
	}
	if h.Epoch == 0 && slices.ContainsFunc(def.Disks, func(k bundle.Disk) bool { return !k.ReadOnly && d.VMs.InClusterPool(k) }) {
		if err := d.VMs.HA().Confirm(d.Life); err != nil {
			found.add("its volumes of cluster pools cannot be handed over: %v", err)
		}
	}
	return slices.Compact(slices.Concat(found, d.checkDisks(h, m, def), d.checkEncryption(m, def), d.checkLater(h, m, def), d.checkMedia(h, def)))
}

// staleTime is how long a migration waits for an earlier instance of its HA VM to go: a node that
// was partitioned learns only later that the VM has failed over.
const staleTime = 10 * time.Second

// awaitName reports whether the node has no VM of that name, and runs none under that key.
func (d *destination) awaitName(name, key string) bool {
	w := d.VMs.Watch()
	defer w.Close()
	for timeout := time.After(staleTime); ; {
		all := d.VMs.List()
		i := slices.IndexFunc(all, func(v *vm.VM) bool {
			return v.Name() == name || v.Key() == key && (v.IsHA() || vm.IsOn(v.Machine().State()))
		})
		if i < 0 {
			return true
		}
		if !all[i].IsHA() {
			return false
		}
		select {
		case <-w.C:
		case <-timeout:
			return false
		}
	}
}

// checkBaseline returns what this node lacks for a VM that has the CPU baseline of a cluster.
func (d *destination) checkBaseline(h *migrate.Hello, t *hv.Traits) []string {
	own, err := d.VMs.Offer()
	if err != nil {
		return []string{advice.Text(err)}
	}
	if why := own.Takes(*t.CPU); why != "" {
		return []string{why + "; it can migrate after it was stopped and started"}
	}
	_, dry, err := d.VMs.DryRun(h.VM, []byte(h.Definition), t.CPU)
	if err != nil {
		return []string{advice.Text(err)}
	}
	defer dry.Close()
	return dry.Misses(t)
}

func (d *destination) checkDisks(h *migrate.Hello, m *manifest, def *bundle.VM) (found findings) {
	if h.Epoch != 0 && !h.SharedImages && slices.ContainsFunc(def.Disks, vm.IsSharedImage) {
		found.add("the version of Ringo on %s would lose writes to the VM's qcow2 image on a LUN; shut the VM down and start it here", h.From)
	}
	for _, name := range def.BootVolumes() {
		if err := d.Storage.CheckBootVolume(name); err != nil {
			found.add("it boots from a volume that does not go with it: %v", err)
		}
	}
	for _, k := range def.Disks {
		if k.Volume == "" || m.volume(k.Volume) != nil {
			continue
		}
		if _, _, err := d.Pools.Volume(k.Volume); err != nil {
			found.add("%v", err)
		} else if !d.VMs.InClusterPool(k) {
			found.add("the pool of its volume %s is a cluster pool on one of the two nodes only", k.Volume)
		}
	}
	return append(found, d.checkVolumes(h, m)...)
}

// checkVolumes checks that the VM's volumes and checkpoints can be created here.
func (d *destination) checkVolumes(h *migrate.Hello, m *manifest) (found findings) {
	need := map[string]uint64{}
	for _, s := range m.Snapshots {
		if !s.Stays {
			need[s.Pool] += s.Bytes
		}
	}
	for _, v := range m.Volumes {
		p, _, err := d.Pools.Volume(v.To)
		name := snapshot.PoolOf(v.To)
		switch {
		case err != nil:
			found.add("%v", err)
			continue
		case d.Pools.ClusterPool(name) != nil && (v.From == v.To || v.From == ""):
			found.add("the pool of its volume %s is a cluster pool on one of the two nodes only", v.To)
		case d.Pools.ClusterPool(name) != nil:
			found.add("%s is a cluster pool; move the VM's disks there first, with: ringoctl vm move-disk %s --all --pool %[1]s", name, h.VM)
		case v.Sector != 0 && v.Sector != p.Sector() && (!v.Live || len(v.History) > 0):
			found.add("its volume %s has sectors of %d bytes and the pool %s of %d, which its guest would not understand", v.From, v.Sector, name, p.Sector())
		}
		for _, l := range v.Layers() {
			if _, exists := p.Stat(strings.TrimPrefix(l.To, name+"/")); exists {
				found.add("this node has a volume %s already", l.To)
			}
		}
		if _, free := p.Space(); v.Live && v.Size > free {
			found.add("the volume %s needs up to %d MiB, and the pool has %d MiB free", v.To, v.Size>>20, free>>20)
		} else {
			need[name] += v.Space()
		}
	}
	for _, name := range slices.Sorted(maps.Keys(need)) {
		if p, _, err := d.Pools.Volume(name + "/"); err != nil {
			found.add("%v", err)
		} else if _, free := p.Space(); need[name] > free {
			found.add("its volumes and snapshots need at least %d MiB, and the pool %s has %d MiB free", need[name]>>20, name, free>>20)
		}
	}
	return found
}

// checkLater checks that the VM's pending definition and its snapshots would be usable here.
func (d *destination) checkLater(h *migrate.Hello, m *manifest, def *bundle.VM) (found findings) {
	check := func(what, definition string) {
		_, err := d.VMs.Validate(h.VM, []byte(definition))
		for _, problem := range problemsOf(err) {
			found.add("%s: %s", what, problem)
		}
	}
	if m.Pending != "" {
		check("its pending changes", m.Pending)
	}
	for _, s := range m.Snapshots {
		if s.Usable {
			check("its snapshot "+s.shown(), s.Definition)
		}
		for name, want := range s.Files {
			if sum, ok := d.Config.FileChecksum(name); ok && sum != want {
				found.add("its snapshot %s: the file %s of this node's bundle has another content", s.shown(), name)
			}
		}
	}
	_, obstacles := d.identify(m, def)
	for _, volume := range obstacles {
		found.add("this node has the volume %s, of a snapshot of an earlier VM %s; delete it first", volume, h.VM)
	}
	return found
}

// problemsOf lists the errors of a definition, without their line numbers.
func problemsOf(err error) (found findings) {
	if wrong, ok := errors.AsType[bundle.Problems](err); ok {
		for _, p := range wrong {
			found.add("%v: %s", p.Err, p.Msg)
		}
	} else if err != nil {
		found.add("%v", err)
	}
	return found
}

// checkMachine checks that a powered-on VM can continue on this node.
func (d *destination) checkMachine(h *migrate.Hello, def *bundle.VM, dry *hv.VM) (found findings) {
	if err := d.VMs.Fits(def); err != nil {
		found.add("%v", err)
	}
	var t hv.Traits
	if err := jsonscan.Unmarshal(h.Machine, limits.MigrationValues, &t); err != nil {
		found.add("%v: %v", migrate.ErrProtocol, err)
		return found
	}
	if err := d.VMs.CheckNesting(t.Nested, t.TSCHz); def.Nested && err != nil {
		return append(found, advice.Text(err)) // differences in CPUID would only obscure it
	}
	if def.CPUID.Baseline != "" || t.CPU == nil {
		return append(found, dry.Misses(&t)...)
	}
	return append(found, d.checkBaseline(h, &t)...)
}
