package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/config/settings"
	"ringo/control/backup"
	"ringo/control/backup/catalog"
	"ringo/control/backup/exports"
	"ringo/control/backup/repository"
	"ringo/control/cluster/overview"
	"ringo/control/cluster/peers"
	"ringo/control/event"
	"ringo/control/fault"
	"ringo/control/snapshots"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/vm/define"
	"ringo/control/vm/ha"
	"ringo/control/vm/locate"
	"ringo/control/vm/vms"
	"ringo/control/volume"
	"ringo/node"
	"ringo/storage/pool"
	"ringo/storage/sparse"
)

// Manager restores VMs from backups on a target, or in a folder on a client.
type Manager struct {
	Node     *node.Node
	Cluster  *peers.Cluster
	Events   *event.Feed
	Tasks    *task.Manager
	Volumes  *volume.Manager
	VMs      *vms.Manager
	Overview *overview.Collector
	Locator  *locate.Locator
	HA       *ha.Manager
	Editor   *define.Editor
	Targets  *catalog.Manager
	Fetcher  *Fetcher

	feeds sync.Map // *fileFeed, by the ID of the task
}

// restoring holds the state of one restore.
type restoring struct {
	*Manager
	backup   *backup.Backup
	target   backup.Target
	plan     *backup.Plan
	protect  *v1.Protect // nil for a local VM
	effects  []string    // notes on what happens to a replaced VM's volumes
	keepTags bool        // keep the tags of the VM that is replaced
	// onlyKeys, unless it is nil, lists all that the definition of the VM that is replaced gets from the backup.
	onlyKeys []string
	live     *liveRestore // nil unless the VM may run before its volumes are whole
}

// diskCopier passes the data of a backup's disk to write, in ascending order.
type diskCopier func(d *backup.Disk, write func(at uint64, data []byte) error) error

// Start checks the restore from a client's folder, and begins its task, which asks for the files that it needs.
func (s *Manager) Start(ctx context.Context, u users.User, q v1.RestoreBackup) (*task.Task, error) {
	b, err := backup.Parse(q.File, []byte(q.Manifest))
	if err != nil {
		return nil, fault.Field("manifest", "%v", err)
	}
	if b.VM == nil || slices.ContainsFunc(b.Disks(), func(d backup.Disk) bool { return d.Done != d.Size }) {
		return nil, fault.Field("manifest", "%s is not a complete backup of a VM", q.File)
	}
	r := &restoring{Manager: s, backup: b}
	to := backup.Target{Name: q.Name, Pool: q.Pool, Networks: q.Networks, VMs: s.allVMs(ctx)}
	if q.NewIdentity {
		to.Identity = backup.NewIdentity
	}
	if err := r.prepare(ctx, u, to, q.Protect); err != nil {
		return nil, err
	}
	feed, listed := newFileFeed(), make(chan struct{})
	defer close(listed)
	t, err := r.Tasks.OfVM(q.Name).StartReserving(u.Name, "restore VM "+q.Name, backup.RemoteHeap, func(ctx context.Context, t *task.Task) error {
		<-listed
		defer s.feeds.Delete(t.ID())
		defer feed.close()
		return r.run(ctx, t, backup.NewRemote(func(names []string, got func(int, io.Reader) error) error { return feed.fetch(ctx, names, got) }).Copy)
	})
	if err == nil {
		t.Progress(0, r.size())
		s.feeds.Store(t.ID(), feed)
	}
	return t, err
}

// Send passes one batch of files to a restore's task as a tar stream, and waits for its next request.
// Those of another turn are ignored.
func (s *Manager) Send(ctx context.Context, id string, turn uint64, files io.Reader) (v1.WantedFiles, error) {
	if f, ok := s.feeds.Load(id); ok {
		return f.(*fileFeed).send(ctx, turn, files)
	}
	_, err := s.Tasks.Find(id)
	return v1.WantedFiles{Files: []string{}}, err
}

// prepare makes the plan, and has it checked.
func (r *restoring) prepare(ctx context.Context, u users.User, to backup.Target, protect bool) (err error) {
	cluster, _ := r.Overview.Get(ctx, u) // it is empty outside a cluster
	if to.Lost(r.backup) != nil {
		to.Replace = false
	} else if err := r.checkName(&to, cluster.VMs); err != nil {
		return err
	}
	r.describeNode(&to)
	to.Site = cmp.Or(cluster.Name, r.Cluster.Self)
	r.target = to
	if r.plan, err = backup.NewPlan(r.backup, to); err == nil {
		r.noteSilent(cluster.Members)
		r.leaveOutReadOnly()
		err = r.fit()
	}
	if e, ok := errors.AsType[*backup.TargetError](err); ok {
		return fault.Field(e.Field, "%s", e.Problem)
	} else if err != nil {
		return fault.Field("manifest", "%v", err)
	}
	check := r.plan.RestoreVM
	check.Check = true
	if _, err := r.Editor.RestoreVM(ctx, check); err != nil || !protect || to.Replace || r.plan.DisksOnly {
		return err
	}
	if cluster.Name == "" {
		return fault.Field("protect", "the node is in no cluster")
	}
	if err := r.Cluster.Member.CheckDefinition(to.Name, []byte(r.plan.Text)); err != nil {
		return fault.Field("protect", "%v", err)
	}
	p, notes, err := cmp.Or(r.backup.VM.Protection, new(v1.Protect)).For(cluster.Members)
	if err != nil {
		return fault.Field("protect", "%v; restore it as a local VM", err)
	}
	r.plan.Notes, r.protect = append(r.plan.Notes, notes...), &p
	return nil
}

// allVMs returns the VMs of the whole cluster, whoever asks for the restore.
func (s *Manager) allVMs(ctx context.Context) []v1.VM {
	return s.Locator.List(ctx, s.Cluster.SystemUser())
}

// checkName decides whether this node may create or replace the VM. A VM of another node is never replaced from here.
func (r *restoring) checkName(to *backup.Target, all []v1.ClusterVM) error {
	i := slices.IndexFunc(all, func(v v1.ClusterVM) bool { return v.Name == to.Name })
	_, absent := r.VMs.Resolve(to.Name)
	switch here := absent == nil; {
	case !to.Replace && len(to.Disks) > 0: // restoring single disks creates no VM
	case !to.Replace && (here || i >= 0):
		return fault.Field("name", "there is a VM %s already; choose another name, or replace that one", to.Name)
	case !here && i >= 0:
		return fault.Field("replace", "the VM %s is on the node %s; ask that one", to.Name, all[i].Node)
	case !here && to.Replace:
		return fault.Field("replace", "there is no VM %s to replace", to.Name)
	}
	return nil
}

// noteSilent says which nodes could not be asked whether they have the original of a new VM.
func (r *restoring) noteSilent(members []v1.Member) {
	if !r.plan.KeepsIdentity() || r.plan.Replace || r.plan.Lost {
		return
	}
	for _, m := range members {
		if m.Problem != "" && !m.Witness {
			r.plan.Notes = append(r.plan.Notes, "the node "+m.Name+" does not answer, and may have a VM with the same UUID and MAC addresses")
		}
	}
}

// checkNoTwin fails if a VM with the backup's identity has appeared since the plan, as by another restore.
func (r *restoring) checkNoTwin(ctx context.Context) error {
	if !r.plan.KeepsIdentity() || r.plan.Replace || r.target.Identity == backup.KeepIdentity {
		return nil
	}
	r.target.VMs = r.allVMs(ctx)
	if twin := r.target.Twin(r.backup); twin != nil {
		return errcode.Conflict.New("the VM "+twin.Name+" has got the backup's identity meanwhile", "restore the backup again, which makes a copy")
	}
	return nil
}

// leaveOutReadOnly lets a VM that keeps its definition also keep the disks that it only reads. A copy would outlive the VM,
// and no owner's quota would count it.
func (r *restoring) leaveOutReadOnly() {
	if r.onlyKeys == nil {
		return
	}
	present, err := r.Editor.VMText(r.plan.Name)
	if err != nil { // fit reports it
		return
	}
	if now := r.Node.Config.Bundle().SkimVM([]byte(present.Text)); now != nil {
		r.plan.LeaveOut(present.Text, func(n int) bool { return n < len(now.Disks) && now.Disks[n].ReadOnly })
	}
}

// fit adapts the plan to the VM that it replaces, if any.
func (r *restoring) fit() error {
	if !r.plan.Replace {
		return nil
	}
	backedUp := r.plan.Text
	r.plan.KeepsDefinition = r.onlyKeys != nil
	present, err := r.Editor.VMText(r.plan.Name)
	if err == nil {
		r.effects, err = r.plan.Fit(present.Text)
	}
	if err == nil && r.plan.KeepsDefinition {
		var text []byte
		text, err = settings.CopyKeys([]byte(r.plan.Text), []byte(backedUp), r.onlyKeys...)
		r.plan.Text = string(text)
	}
	if err == nil && r.keepTags {
		var text []byte
		text, err = settings.CopyKeys([]byte(r.plan.Text), []byte(present.Text), "tags")
		r.plan.Text = string(text)
	}
	if err == nil {
		r.noteLostGroups([]byte(present.Text))
	}
	return err
}

// noteLostGroups adds a note for each firewall group that applies to the VM being replaced, but would not apply
// after the restore.
func (r *restoring) noteLostGroups(present []byte) {
	b := r.Node.Config.Bundle()
	now, then := b.SkimVM(present), b.SkimVM([]byte(r.plan.Text))
	if now == nil || then == nil || len(then.NICs) == 0 {
		return
	}
	kept := r.Node.Networks.GroupsOfVM(then)
	for _, group := range r.Node.Networks.GroupsOfVM(now) {
		if note := "it loses the firewall group " + group + ", which it did not have at the time of the backup"; !slices.Contains(kept, group) && !slices.Contains(r.plan.Notes, note) {
			r.plan.Notes = append(r.plan.Notes, note)
		}
	}
}

// describeNode adds the node's pools, volumes and networks to a target.
func (r *restoring) describeNode(t *backup.Target) {
	for _, p := range r.Volumes.Pools() {
		t.Pools = append(t.Pools, p.Name)
	}
	for _, v := range r.Volumes.List() {
		t.Volumes = append(t.Volumes, v.Name)
	}
	b := r.Node.Config.Bundle()
	for _, s := range b.Shares {
		t.Shares = append(t.Shares, s.Name)
	}
	t.VLANs, t.Groups = map[string]int{}, map[string][]string{}
	for _, n := range b.Networks {
		t.AddNetwork(n.Name, n.FormerNames)
	}
	for _, n := range r.Node.Networks.List() {
		if n.Carrier() != n {
			t.VLANs[n.Name] = n.GuestVLAN()
		}
	}
	for _, g := range b.FirewallGroups {
		t.Groups[g.Name] = g.Tags
	}
}

func (r *restoring) size() (total uint64) {
	for _, d := range r.plan.Disks {
		total += d.Size
	}
	return total
}

// run makes the volumes and then the VM. After a failure nothing is left, unless the VM has its disks.
func (r *restoring) run(ctx context.Context, t *task.Task, from diskCopier) error {
	defer r.Events.Changed("volumes")
	var made []string
	var before uint64
	total := r.size()
	for i, v := range r.plan.Volumes {
		d := &r.plan.Disks[i]
		var err error
		if r.fillsLater(v.Name) {
			err = r.createHalfFilled(d, v.Name)
		} else {
			err = r.restoreDisk(from, d, v.Name, func(at uint64) { t.Progress(before+at, total) })
		}
		if errors.Is(err, backup.ErrDamaged) {
			err = errcode.Invalid.New(fmt.Sprintf("backup %s: disk %d: %v", r.backup.ID, d.Number, err), "restore an earlier backup")
		}
		if err != nil {
			return errors.Join(err, r.Editor.Discard(made))
		}
		made, before = append(made, v.Name), before+d.Size
	}
	if err := cmp.Or(ctx.Err(), r.fit(), r.checkNoTwin(ctx)); err != nil {
		return errors.Join(err, r.Editor.Discard(made))
	}
	if r.plan.Text == "" {
		t.SetResult(r.plan.Notes...)
		return nil
	}
	notes, err := r.Editor.RestoreVM(context.WithoutCancel(ctx), r.plan.RestoreVM)
	if errors.Is(err, define.ErrReplaced) {
		return err
	} else if err != nil {
		return errors.Join(err, r.Editor.Discard(made))
	}
	r.plan.Notes = append(r.plan.Notes, notes...)
	if r.plan.IsCopy && r.protect == nil {
		r.plan.Notes = append(r.plan.Notes, snapshots.NoAutostart)
	}
	t.SetResult(r.plan.Notes...)
	if r.protect == nil || r.fillsAnyLater() { // the Fetcher then protects it
		return nil
	}
	if _, err := r.HA.Protect(ctx, r.plan.Name, *r.protect, nil); err != nil {
		return errcode.Conflict.New("the VM "+r.plan.Name+" is restored, but is a local VM: "+fault.Summary(err), "")
	}
	return nil
}

// restoreDisk makes a volume, which appears when it is whole.
func (r *restoring) restoreDisk(from diskCopier, d *backup.Disk, volume string, progress func(at uint64)) error {
	p, name, err := r.Node.Pools.Volume(volume)
	if err != nil {
		return err
	}
	var failed error // without the pool's words around it
	err = exports.Piped(func(to io.Writer) error {
		var end uint64
		failed = from(d, func(at uint64, data []byte) error {
			zeroes := at - end
			end = at + uint64(len(data))
			progress(end)
			return sparse.WriteRecord(to, zeroes, data)
		})
		if failed != nil {
			return failed
		}
		return sparse.WriteRecord(to, d.Size-end, nil)
	}, func(stream io.Reader) error {
		return p.Import(name, d.Size, pool.Foreign{Reader: sparse.NewDecoder(stream, d.Size)})
	})
	if fault.HasCode(failed) || errors.Is(failed, backup.ErrDamaged) {
		return failed
	}
	return err
}

// restoreBuffer is how many bytes of a backup are read in one call.
const restoreBuffer = 1 << 20

// FromTarget checks the restore of a backup on a target, and begins its task.
func (s *Manager) FromTarget(ctx context.Context, u users.User, target string, q v1.TargetRestore) (*task.Task, error) {
	return s.KeysFromTarget(ctx, u, target, q, nil)
}

// KeysFromTarget is FromTarget, but a VM that is replaced keeps its definition except for some keys, unless keys is nil.
func (s *Manager) KeysFromTarget(ctx context.Context, u users.User, target string, q v1.TargetRestore, keys []string) (*task.Task, error) {
	r, err := s.prepareFromTarget(ctx, u, target, q, keys)
	if err != nil {
		return nil, err
	}
	what := "restore VM "
	if r.plan.DisksOnly {
		what = "restore disks of VM "
	}
	if q.Live {
		if err := r.beginLive(ctx, u.Name, target, false); err != nil {
			return nil, err
		}
	}
	t, err := r.Tasks.OfVM(r.plan.Name).StartReserving(u.Name, what+r.plan.Name, r.taskHeap(), func(ctx context.Context, t *task.Task) error {
		if q.Live {
			return r.runLive(ctx, t, target)
		}
		return s.runFromTarget(ctx, t, r, target)
	})
	if err != nil {
		r.endLive()
	}
	return t, err
}

// Plan checks a restore as FromTarget does, and describes its result without starting it.
func (s *Manager) Plan(ctx context.Context, u users.User, target string, q v1.TargetRestore) (v1.RestorePlan, error) {
	r, err := s.prepareFromTarget(ctx, u, target, q, nil)
	if err != nil {
		return v1.RestorePlan{}, err
	}
	p := v1.RestorePlan{Text: r.plan.Text, Volumes: []string{}, Notes: append(r.plan.Notes, r.effects...)}
	for _, v := range r.plan.Volumes {
		p.Volumes = append(p.Volumes, v.Name)
	}
	return p, nil
}

func (s *Manager) prepareFromTarget(ctx context.Context, u users.User, target string, q v1.TargetRestore, keys []string) (*restoring, error) {
	if len(q.Disks) > 0 && (q.NewIdentity != nil || q.Local) {
		return nil, fault.Field("disks", "single disks make no VM, so new-identity and local have no effect")
	}
	b, err := s.Targets.FindVM(ctx, target, q.Backup)
	if err != nil {
		return nil, err
	}
	to := backup.Target{Pool: q.Pool, Networks: q.Networks, Replace: q.Replace, DiscardTPM: q.DiscardTPM, Disks: q.Disks}
	to.Identity, to.VMs = backup.ChooseIdentity(q.NewIdentity), s.allVMs(ctx)
	to.Name = cmp.Or(q.Name, to.DefaultName(b, q.Backup))
	if q.KeepTags && !q.Replace {
		return nil, fault.Field("keep-tags", "it needs replace")
	}
	r := &restoring{Manager: s, backup: b, keepTags: q.KeepTags, onlyKeys: keys}
	if err := r.prepare(ctx, u, to, b.VM.Protection != nil && !q.Local && r.Cluster.Joined()); err != nil {
		return nil, err
	}
	if q.Live {
		return r, r.checkLive()
	}
	return r, nil
}

func (s *Manager) runFromTarget(ctx context.Context, t *task.Task, r *restoring, target string) error {
	open, err := s.Targets.Open(ctx, target, repository.Open)
	if err != nil {
		return catalog.Explain(target, err)
	}
	defer open.Close()
	buffer := make([]byte, restoreBuffer)
	return r.run(ctx, t, func(d *backup.Disk, write func(at uint64, data []byte) error) error {
		ctx, cancel := context.WithCancel(ctx) // it ends the reading ahead
		defer cancel()
		from := open.Reader(ctx, r.backup, d)
		for at, length := from.NextData(0); length > 0; at, length = from.NextData(at) {
			part := buffer[:min(length, restoreBuffer)]
			if _, err := from.ReadAt(part, int64(at)); err != nil {
				return catalog.Explain(target, err)
			}
			if err := write(at, part); err != nil {
				return err
			}
			at += uint64(len(part))
		}
		return ctx.Err()
	})
}
