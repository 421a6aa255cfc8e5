package member

import (
	"cmp"
	"context"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/internal/oplock"
	"ringo/internal/plural"
	"ringo/internal/vmid"
	"ringo/internal/wait"
	"ringo/node/health"
	"ringo/node/vm"
)

const (
	// inventoryReview is how often a member compares its inventory with its VMs, besides after each change.
	inventoryReview = time.Second
	// nvramReport is how often it reads the NVRAM of an unchanged VM again. It bounds what guests make the cluster write.
	nvramReport = time.Minute
	// maxReport is the size at which a report is sent, and the rest left to the next one.
	maxReport = 128 << 10
	// reportTimeout is how long a request waits for the report of its change. Without quorum it does not wait at all.
	reportTimeout = 2 * time.Second
	// pausePerVM is the pause after a comparison, for each VM. So a burst of changes takes a bounded share of a CPU.
	pausePerVM = 200 * time.Microsecond
)

// reporter keeps this node's inventory in the cluster's state equal to its VMs without HA.
type reporter struct {
	mu    oplock.Mutex // one report or takeover at a time; guards the fields below
	since time.Time    // when the node could first report
	sums  map[*vm.VM]reportedVM
	// settled has the VMs as they were at the last report that left nothing out; nil if there is none.
	settled []definedVM
	// alone has the taken VMs of which the cluster has no other copy, and since when.
	alone map[vmid.ID]time.Time
}

// definedVM is a VM with its definitions at one time. A definition is replaced when it changes.
type definedVM struct {
	vm          *vm.VM
	now, latest *bundle.VM
}

// scope says which VMs a report compares.
type scope int

const (
	allVMs scope = iota
	// redefinedVMs is for a request that waits. The next review finds all other differences.
	redefinedVMs
)

// reportedVM is the checksum of a VM's entry, with what that was computed from.
type reportedVM struct {
	now, latest *bundle.VM
	identity    vmid.Identity
	at          time.Time
	sum         uint64
}

// ownInventory is what a report needs of the cluster's state.
type ownInventory struct {
	boot uint64
	vms  state.Inventory // nil before the first report
	// elsewhere has the taken VMs of which the cluster has another copy.
	elsewhere map[vmid.ID]bool
	forgotten []vmid.ID // sorted
	room      int       // the bytes by which the state may grow
}

// keepInventory reports each change of the node's VMs until ctx ends.
func (s *session) keepInventory(ctx context.Context) {
	w := s.m.c.Node.VMs.Watch()
	defer w.Close()
	tick := time.NewTicker(inventoryReview)
	defer tick.Stop()
	for {
		select {
		case <-w.C:
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		s.reporter.mu.Lock()
		_ = s.report(ctx, allVMs) // the next review tries again
		compared := len(s.reporter.sums)
		s.reporter.mu.Unlock()
		wait.Sleep(ctx, time.Duration(compared)*pausePerVM)
	}
}

// AwaitReport waits until the other members know the node's present VMs. It gives up soon, since a VM without HA can be
// changed without quorum.
func (m *Member) AwaitReport(ctx context.Context) {
	s := m.session()
	if s == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reportTimeout)
	done := make(chan struct{})
	go func() {
		defer cancel()
		defer close(done)
		s.reporter.mu.Lock()
		defer s.reporter.mu.Unlock()
		_ = s.report(ctx, redefinedVMs) // keepInventory tries again
	}()
	if leased, _ := agent.Read(s.agent, s.mayReport); leased {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}

func (s *session) mayReport(v agent.View) bool {
	return v.Leased && v.HasIDs() && v.Members[s.m.Self()] != nil
}

// ownInventory returns this node's inventory. ok is false unless the node can change that now.
func (s *session) ownInventory() (ownInventory, bool) {
	self := s.m.Self()
	x, _ := agent.Read(s.agent, func(v agent.View) *ownInventory {
		if !s.mayReport(v) {
			return nil
		}
		x := &ownInventory{boot: v.Members[self].Boot, vms: v.Inventories[self], elsewhere: map[vmid.ID]bool{}, room: v.Room.Free()}
		for id, entry := range x.vms {
			if entry.Taken.By != "" {
				x.elsewhere[id] = v.HasElsewhere(id, self)
			}
			if entry.Forgotten {
				x.forgotten = append(x.forgotten, id)
			}
		}
		slices.Sort(x.forgotten)
		return x
	})
	if x == nil {
		return ownInventory{}, false
	}
	return *x, true
}

// report proposes the differences between the node's VMs and its inventory. The caller holds the reporter's lock.
func (s *session) report(ctx context.Context, which scope) error {
	store := s.m.c.Node.Config.Store()
	if !store.HasIDs() || !store.IsUsable() { // then it has only the VMs of its bundle
		return nil
	}
	for {
		known, ok := s.ownInventory()
		if !ok {
			return ErrNoAnswer
		}
		s.reporter.since = cmp.Or(s.reporter.since, time.Now())
		s.takeBackForgotten(known)
		reclaimed := s.settleTaken(known)
		local, settled := s.definedVMs(), s.reporter.settled
		s.reporter.settled = nil
		if which == allVMs || known.vms == nil || len(known.forgotten) > 0 || !extends(local, settled) {
			settled = nil
		}
		r, whole := s.nextReport(known, local, settled)
		r.Reclaim = reclaimed
		if known.vms != nil && len(r.Put)+len(r.Drop)+len(r.Reclaim) == 0 {
			s.reporter.settled = local
			return nil
		}
		short, cancel := context.WithTimeout(ctx, amendTimeout)
		err := s.agent.Propose(short, state.Change{Report: r})
		cancel()
		if err != nil {
			return err
		}
		if whole && len(reclaimed) == 0 { // a reclaimed VM is compared only in the next round
			s.reporter.settled = local
			return nil
		}
	}
}

func (s *session) definedVMs() []definedVM {
	local := s.m.c.Node.VMs.Local()
	all := make([]definedVM, len(local))
	for i, v := range local {
		all[i] = definedVM{v, v.Definition(), v.Latest()}
	}
	return all
}

// extends reports whether a list of VMs begins with all VMs of an earlier one.
func extends(now, before []definedVM) bool {
	return len(now) >= len(before) && slices.EqualFunc(now[:len(before)], before, func(a, b definedVM) bool { return a.vm == b.vm })
}

// nextReport returns the differences between the node's VMs and its inventory, up to about maxReport bytes. whole is false if
// there may be more. Unless settled is nil, it looks only at the VMs that are not as they are there, and drops nothing.
func (s *session) nextReport(known ownInventory, local, settled []definedVM) (r *state.Report, whole bool) {
	n, now := s.m.c.Node, time.Now()
	r = &state.Report{Node: s.m.Self(), Boot: known.boot}
	identities := n.Config.Store().Identities()
	sums := s.reporter.sumsOf(local)
	var present []vmid.ID // in the inventory too
	size := 0
	for i, defined := range local {
		if i < len(settled) && settled[i] == defined {
			continue
		}
		v := defined.vm
		id := v.ID()
		if id == "" || n.Config.Store().IsReceiving(v.Name()) {
			local[i].now = nil // so that it does not count as settled
			continue
		}
		last, stored := sums[v], known.vms[id]
		if stored != nil {
			present = append(present, id)
		}
		current := last.now == v.Definition() && last.latest == v.Latest() && last.identity == identities[v.Name()] && now.Sub(last.at) < nvramReport
		matches := func(x reportedVM) bool { return stored != nil && stored.Sum == x.sum && !stored.Forgotten }
		if size > maxReport || stored != nil && stored.Taken.By != "" || current && matches(last) {
			continue
		}
		next := reportedVM{now: v.Definition(), latest: v.Latest(), identity: v.Identity(), at: now}
		entry, ok := s.entryOf(next)
		if !ok { // it is being renamed or deleted, and the node's VMs change again in a moment
			local[i].now = nil // so that it does not count as settled
			continue
		}
		next.sum = entry.Sum
		sums[v] = next
		// The leader has the last word on the room, so a partial entry is tried again only once in nvramReport.
		bytes := len(entry.Definition) + len(entry.NVRAM) + 256
		if !matches(next) || stored.Partial && size+bytes <= known.room {
			r.Put = append(r.Put, entry)
			size += bytes
		}
	}
	if settled == nil {
		r.Drop = s.obsoleteEntries(known.vms, present)
	}
	return r, size <= maxReport
}

// sumsOf returns the checksums. It forgets those of deleted VMs once there are more than the node has VMs.
func (r *reporter) sumsOf(local []definedVM) map[*vm.VM]reportedVM {
	if r.sums == nil || len(r.sums) > len(local) {
		kept := make(map[*vm.VM]reportedVM, len(local))
		for _, v := range local {
			kept[v.vm] = r.sums[v.vm]
		}
		r.sums = kept
	}
	return r.sums
}

// obsoleteEntries returns the entries to drop from the inventory. present has those whose VMs the node has.
func (s *session) obsoleteEntries(inventory state.Inventory, present []vmid.ID) (ids []vmid.ID) {
	if len(present) == len(inventory) {
		return nil
	}
	absent := maps.Clone(inventory)
	for _, id := range present {
		delete(absent, id)
	}
	for _, id := range slices.Sorted(maps.Keys(absent)) {
		// A VM that the node could not load keeps its entry, and thereby its volumes.
		if s.m.c.Node.Config.Store().IdentityByID(id) == "" && !s.mayTakeBack(absent[id]) && !s.wouldReturn(absent[id]) {
			ids = append(ids, id)
		}
	}
	return ids
}

// entryOf returns the inventory's entry for a VM. ok is false if the node's settings no longer have it by that name.
func (s *session) entryOf(v reportedVM) (entry state.LocalVM, ok bool) {
	n, d := s.m.c.Node, v.latest
	text, _, err := n.VMs.Text(d.Name)
	if err != nil || text == nil || n.Config.Store().Identity(d.Name) != v.identity {
		return entry, false
	}
	entry = state.LocalVM{Name: d.Name, Identity: v.identity, Memory: d.Memory, CPUs: d.VCPUs, Tags: d.Tags, Template: d.Template, Definition: string(text)}
	for _, volume := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(v.now.Volumes(), d.Volumes())))) {
		if n.Pools.ClusterPool(volume) != nil {
			entry.Volumes = append(entry.Volumes, volume)
		}
	}
	if n.VMs.CheckPortable(d) == nil {
		entry.NVRAM = n.Config.Store().NVRAM(d.Name) // sealed, if the VM writes to an encrypted pool
	}
	sum := fnv.New64a()
	fmt.Fprintln(sum, entry.Identity, entry.Volumes, entry.Definition)
	sum.Write(entry.NVRAM)
	entry.Sum = sum.Sum64()
	return entry, true
}

// Inventories returns the VMs without HA of each other member that has reported them, sorted by name. The caller must
// not change the result.
func (m *Member) Inventories() map[string][]*state.LocalVM {
	if s := m.session(); s != nil {
		return s.inventories()
	}
	return nil
}

func (s *session) inventories() map[string][]*state.LocalVM {
	return derive(s, &s.derived.inventories, func(v agent.View) map[string][]*state.LocalVM {
		all := map[string][]*state.LocalVM{}
		for node := range v.Inventories {
			if node != s.m.Self() {
				all[node] = v.LocalVMs(node)
			}
		}
		return all
	})
}

// HasLocal reports whether this node's settings have the VM with an ID.
func (m *Member) HasLocal(id vmid.ID) bool { return m.c.Node.Config.Store().IdentityByID(id) != "" }

// Remote implements vm.Cluster.
func (s *session) Remote() (all []vm.RemoteVM) {
	inventories := s.m.Inventories()
	for _, node := range slices.Sorted(maps.Keys(inventories)) {
		for _, v := range inventories[node] {
			all = append(all, vm.RemoteVM{Node: node, Name: v.Name, ID: v.Identity.ID(), Identity: v.Identity, Volumes: v.Volumes})
		}
	}
	return all
}

// inventoryProblems reports the VMs of this node for whose definitions the cluster's state has no room.
func (s *session) inventoryProblems() []health.Problem {
	known, _ := s.ownInventory()
	var names []string
	for _, v := range known.vms {
		if v.Partial {
			names = append(names, v.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []health.Problem{health.Warningf(health.Settings, "inventory",
		"the cluster has no room for the definitions of %s, such as %s, which cannot be recovered on another node; shorten long user data and notes",
		plural.Of(len(names), "VM"), slices.Min(names))}
}

// namesakeProblems reports each VM of this node whose name another VM of the cluster has too.
func (s *session) namesakeProblems() []health.Problem {
	find := func(view agent.View) []state.Namesake { return view.Namesakes(s.m.Self()) }
	all, _ := agent.Read(s.agent, func(view agent.View) (all []health.Problem) {
		for _, n := range s.derived.namesakes.Of(view, find) {
			other := "an HA VM"
			if n.Node != "" {
				other = "a VM of the node " + n.Node
			}
			all = append(all, health.Warningf(health.Namesake, "vm "+n.Name, "the VM %s has the same name as %s; rename one of the two", n.Name, other))
		}
		return all
	})
	return all
}
