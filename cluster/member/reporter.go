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
	"ringo/internal/vmid"
	"ringo/internal/wait"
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
//
// A review compares all VMs, in the background. A request that has changed a VM waits only for a report of the VMs that
// have changed, so that its cost does not grow with the others.
type reporter struct {
	mu    oplock.Mutex // one report or takeover at a time; guards the fields below
	since time.Time    // when the node could first report
	sums  map[*vm.VM]reportedVM
	// reported is the last change that the inventory is known to have.
	reported vm.Change
	// alone has the taken VMs of which the cluster has no other copy, and since when.
	alone map[vmid.ID]time.Time
}

// reportedVM is the checksum of a VM's entry, with what that was computed from.
type reportedVM struct {
	revision
	at  time.Time
	sum uint64
}

// revision changes whenever a VM's entry may, except by the guest's writes to its NVRAM.
type revision struct {
	now, latest *bundle.VM
	identity    vmid.Identity
	nvram       uint64
}

func revisionOf(v *vm.VM) revision {
	return revision{now: v.Definition(), latest: v.Latest(), identity: v.Identity(), nvram: v.NVRAM().Replacements()}
}

// ownInventory is what a report needs of the cluster's state.
type ownInventory struct {
	boot uint64
	room int             // the bytes by which the state may grow
	vms  state.Inventory // a copy, of all entries or of some; nil before the first report

	// The other fields are only for a review.
	elsewhere map[vmid.ID]bool // has the taken VMs: true if the cluster has another copy
	forgotten []vmid.ID        // sorted
}

// keepInventory reports each change of the node's VMs until ctx ends.
func (s *session) keepInventory(ctx context.Context) {
	w := s.m.c.Node.VMs.Watch()
	defer w.Close()
	tick := time.NewTicker(inventoryReview)
	defer tick.Stop()
	for {
		report := s.reportChanges
		select {
		case <-w.C:
		case <-tick.C:
			report = s.reviewInventory
		case <-ctx.Done():
			return
		}
		s.reporter.mu.Lock()
		_ = report(ctx) // the next review tries again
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
		_ = s.reportChanges(ctx) // keepInventory tries again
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

// readInventory returns a part of this node's inventory, which fill copies. It fails unless the node can change its
// inventory now.
func (s *session) readInventory(fill func(x *ownInventory, view agent.View, all state.Inventory)) (ownInventory, error) {
	self := s.m.Self()
	x, _ := agent.Read(s.agent, func(view agent.View) *ownInventory {
		if !s.mayReport(view) {
			return nil
		}
		x := &ownInventory{boot: view.Members[self].Boot, room: view.Room.Free()}
		if all := view.Inventories[self]; all != nil {
			fill(x, view, all)
		}
		return x
	})
	if x == nil {
		return ownInventory{}, ErrNoAnswer
	}
	return *x, nil
}

func (s *session) wholeInventory() (ownInventory, error) {
	return s.readInventory(func(x *ownInventory, view agent.View, all state.Inventory) {
		x.vms, x.elsewhere = maps.Clone(all), map[vmid.ID]bool{}
		for id, entry := range all {
			if entry.Taken.By != "" {
				x.elsewhere[id] = view.HasElsewhere(id, s.m.Self())
			}
			if entry.Forgotten {
				x.forgotten = append(x.forgotten, id)
			}
		}
		slices.Sort(x.forgotten)
	})
}

func (s *session) inventoryOf(vms []*vm.VM) (ownInventory, error) {
	ids := make([]vmid.ID, len(vms))
	for i, v := range vms {
		ids[i] = v.ID()
	}
	return s.readInventory(func(x *ownInventory, _ agent.View, all state.Inventory) {
		x.vms = state.Inventory{}
		for _, id := range ids {
			if entry := all[id]; entry != nil {
				x.vms[id] = entry
			}
		}
	})
}

// knowsOwnVMs reports whether the node can tell which VMs it has. With unusable settings it has only those of its bundle.
func (s *session) knowsOwnVMs() bool {
	store := s.m.c.Node.Config.Store()
	return store.HasIDs() && store.IsUsable()
}

// reviewInventory proposes all differences between the node's VMs and its inventory. The caller holds the reporter's lock.
func (s *session) reviewInventory(ctx context.Context) error {
	if !s.knowsOwnVMs() {
		return nil
	}
	for {
		known, err := s.wholeInventory()
		if err != nil {
			return err
		}
		s.reporter.since = cmp.Or(s.reporter.since, time.Now())
		s.takeBackForgotten(known)
		reclaimed := s.settleTaken(known)

		last := s.m.c.Node.VMs.LastChange()
		local := s.m.c.Node.VMs.Local()
		s.reporter.forgetAllBut(local)
		put, whole := s.changedEntries(known, local)
		err = s.proposeReport(ctx, known, state.Report{Put: put, Drop: s.obsoleteEntries(known.vms), Reclaim: reclaimed})
		if err != nil {
			return err
		}
		if whole && len(reclaimed) == 0 { // a reclaimed VM is compared only in the next round
			s.reporter.reported = last
			return nil
		}
	}
}

// reportChanges proposes the VMs that have changed since the last report. The caller holds the reporter's lock.
func (s *session) reportChanges(ctx context.Context) error {
	changes := s.m.c.Node.VMs.ChangesAfter(s.reporter.reported)
	if changes.All || !s.knowsOwnVMs() {
		return s.reviewInventory(ctx)
	}
	local := slices.DeleteFunc(changes.VMs, (*vm.VM).IsHA)
	for {
		known, err := s.inventoryOf(local)
		if err != nil {
			return err
		}
		if known.vms == nil { // the others take a first report for complete
			return s.reviewInventory(ctx)
		}
		put, whole := s.changedEntries(known, local)
		if err := s.proposeReport(ctx, known, state.Report{Put: put}); err != nil {
			return err
		}
		if whole {
			s.reporter.reported = changes.Last
			return nil
		}
	}
}

// proposeReport proposes a report, unless it would change nothing.
func (s *session) proposeReport(ctx context.Context, known ownInventory, r state.Report) error {
	if known.vms != nil && len(r.Put)+len(r.Drop)+len(r.Reclaim) == 0 {
		return nil
	}
	r.Node, r.Boot = s.m.Self(), known.boot
	ctx, cancel := context.WithTimeout(ctx, amendTimeout)
	defer cancel()
	return s.agent.Propose(ctx, state.Change{Report: &r})
}

// changedEntries returns the entries of the VMs that differ from the inventory, up to about maxReport bytes. whole is false
// if there may be more.
func (s *session) changedEntries(known ownInventory, vms []*vm.VM) (put []state.LocalVM, whole bool) {
	store, now := s.m.c.Node.Config.Store(), time.Now()
	size := 0
	for _, v := range vms {
		id := v.ID()
		stored := known.vms[id]
		if id == "" || store.IsReceiving(v.Name()) || stored != nil && stored.Taken.By != "" {
			continue
		}
		matches := func(x reportedVM) bool { return stored != nil && stored.Sum == x.sum && !stored.Forgotten }
		last := s.reporter.sums[v]
		next := reportedVM{revision: revisionOf(v), at: now}
		if last.revision == next.revision && now.Sub(last.at) < nvramReport && matches(last) {
			continue
		}
		entry, ok := s.entryOf(next)
		if !ok { // it is being renamed or deleted, which is another change
			continue
		}
		next.sum = entry.Sum
		s.reporter.sums[v] = next
		// The leader has the last word on the room, so a partial entry is tried again only once in nvramReport.
		bytes := len(entry.Definition) + len(entry.NVRAM) + 256
		if !matches(next) || stored.Partial && size+bytes <= known.room {
			put = append(put, entry)
			size += bytes
		}
		if size > maxReport {
			return put, false
		}
	}
	return put, true
}

// forgetAllBut drops the checksums of deleted VMs, once there are more checksums than VMs.
func (r *reporter) forgetAllBut(local []*vm.VM) {
	if r.sums != nil && len(r.sums) <= len(local) {
		return
	}
	kept := make(map[*vm.VM]reportedVM, len(local))
	for _, v := range local {
		kept[v] = r.sums[v]
	}
	r.sums = kept
}

// obsoleteEntries returns the entries to drop from the inventory, sorted.
func (s *session) obsoleteEntries(inventory state.Inventory) (ids []vmid.ID) {
	for id, entry := range inventory {
		// A VM that the node could not load is in its settings. It keeps its entry, and thereby its volumes.
		if !s.m.HasLocal(id) && !s.mayTakeBack(entry) && !s.wouldReturn(entry) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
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
