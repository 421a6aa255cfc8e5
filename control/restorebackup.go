package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/storage/pool"
	"ringo/storage/sparse"
)

// Restores make VMs of backups whose folder a client has. The node asks for the files that it needs.
type Restores struct {
	settings *Settings
	feeds    sync.Map // *fileFeed, by the ID of the task
}

// restoring is one restore.
type restoring struct {
	*Settings
	backup  *backup.Backup
	plan    *backup.Plan
	protect *v1.Protect // nil for a local VM
	feed    *fileFeed
}

// Start checks a restore, and begins its task. After a failure nothing is left, unless the VM is complete
// and merely is not protected.
func (s *Restores) Start(ctx context.Context, u User, q v1.RestoreBackup) (*task.Task, error) {
	r := &restoring{Settings: s.settings, feed: newFileFeed()}
	if err := r.prepare(ctx, u, q); err != nil {
		return nil, err
	}
	var total uint64
	for _, d := range r.backup.Disks() {
		total += d.Size
	}
	heap, listed := r.local.Heap, make(chan struct{})
	if err := fault.Reserve(heap, backup.RemoteHeap, "a restore"); err != nil {
		return nil, err
	}
	t, err := r.local.Tasks.Start(u.Name, "restore VM "+q.Name, total, func(ctx context.Context, t *task.Task) error {
		<-listed
		defer s.feeds.Delete(t.ID())
		defer r.feed.close()
		defer heap.Give(backup.RemoteHeap)
		return r.run(ctx, t)
	})
	if err != nil {
		heap.Give(backup.RemoteHeap)
		return nil, err
	}
	s.feeds.Store(t.ID(), r.feed)
	close(listed)
	return t, nil
}

// Send passes one batch of files to a restore's task as a tar stream, and waits for its next request.
// Those of another turn are ignored.
func (s *Restores) Send(ctx context.Context, id string, turn uint64, files io.Reader) (v1.WantedFiles, error) {
	if f, ok := s.feeds.Load(id); ok {
		return f.(*fileFeed).send(ctx, turn, files)
	}
	_, err := s.settings.local.Tasks.Find(id)
	return v1.WantedFiles{Files: []string{}}, err
}

// prepare makes the plan, and has it checked.
func (r *restoring) prepare(ctx context.Context, u User, q v1.RestoreBackup) (err error) {
	if r.backup, err = backup.Parse(q.File, []byte(q.Manifest)); err != nil {
		return fault.Field("manifest", "%v", err)
	}
	if r.backup.VM == nil || slices.ContainsFunc(r.backup.Disks(), func(d backup.Disk) bool { return d.Done != d.Size }) {
		return fault.Field("manifest", "%s is not a complete backup of a VM", q.File)
	}
	cluster, _ := r.vms.ha.overview.Get(ctx, u) // it is empty outside a cluster
	if r.checkNameFree(q.Name) != nil || slices.ContainsFunc(cluster.VMs, func(v v1.ClusterVM) bool { return v.Name == q.Name }) {
		return fault.Field("name", "there is a VM %s already; choose another name, or delete that one first", q.Name)
	}
	target := r.target(q)
	target.Site = cmp.Or(cluster.Name, r.keys.Name)
	r.plan, err = backup.NewPlan(r.backup, target)
	if e, ok := errors.AsType[*backup.TargetError](err); ok {
		return fault.Field(e.Field, "%s", e.Problem)
	} else if err != nil {
		return fault.Field("manifest", "%v", err)
	}
	check := r.plan.RestoreVM
	check.Check = true
	if err := r.RestoreVM(check); err != nil || !q.Protect {
		return err
	}
	if cluster.Name == "" {
		return fault.Field("protect", "the node is in no cluster")
	}
	if err := r.member.CheckDefinition(q.Name, []byte(r.plan.Text)); err != nil {
		return fault.Field("protect", "%v", err)
	}
	p := *cmp.Or(r.backup.VM.Protection, new(v1.Protect))
	if p.Site != "" && !slices.ContainsFunc(cluster.Members, func(m v1.Member) bool { return m.Site == p.Site }) {
		r.plan.Notes, p.Site = append(r.plan.Notes, "it prefers no site, since the cluster has no site "+p.Site), ""
	}
	r.protect = &p
	return nil
}

func (r *restoring) target(q v1.RestoreBackup) backup.Target {
	t := backup.Target{Name: q.Name, Pool: q.Pool, Networks: q.Networks, NewIdentity: q.NewIdentity}
	for _, p := range r.local.Volumes.Pools() {
		t.Pools = append(t.Pools, p.Name)
	}
	for _, v := range r.local.Volumes.List() {
		t.Volumes = append(t.Volumes, v.Name)
	}
	for _, n := range r.node.Config.Bundle().Networks {
		t.Switches = append(t.Switches, n.Name)
	}
	return t
}

// run makes the volumes and then the VM.
func (r *restoring) run(ctx context.Context, t *task.Task) error {
	defer r.local.Events.Changed("volumes")
	var made []string
	var before uint64
	total := t.Status().Total
	from := backup.NewRemote(func(names []string, got func(int, io.Reader) error) error { return r.feed.fetch(ctx, names, got) })
	for i, v := range r.plan.Volumes {
		d := &r.backup.VM.Disks[i]
		err := r.restoreDisk(from, d, v.Name, func(at uint64) { t.Progress(before+at, total) })
		if errors.Is(err, backup.ErrDamaged) {
			err = fault.New(fault.Invalid, fmt.Sprintf("backup %s: disk %d: %v", r.backup.ID, d.Number, err), "take another backup")
		}
		if err != nil {
			return errors.Join(err, r.discard(made))
		}
		made, before = append(made, v.Name), before+d.Size
	}
	err := ctx.Err()
	if err == nil {
		err = r.RestoreVM(r.plan.RestoreVM)
	}
	if err != nil {
		return errors.Join(err, r.discard(made))
	}
	if r.plan.IsCopy && r.protect == nil {
		r.plan.Notes = append(r.plan.Notes, noAutostart)
	}
	t.SetResult(r.plan.Notes...)
	if r.protect == nil {
		return nil
	}
	if _, err := r.vms.ha.Protect(ctx, r.plan.Name, *r.protect, nil); err != nil {
		return fault.New(fault.Conflict, "the VM "+r.plan.Name+" is restored, but is a local VM: "+fault.Summary(err), "")
	}
	return nil
}

// restoreDisk makes a volume, which appears when it is whole.
func (r *restoring) restoreDisk(from *backup.Remote, d *backup.Disk, volume string, progress func(at uint64)) error {
	p, name, err := r.node.Pools.Volume(volume)
	if err != nil {
		return err
	}
	var failed error // without the pool's words around it
	err = piped(func(to io.Writer) error {
		var end uint64
		failed = from.Copy(d, func(at uint64, data []byte) error {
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
	if errors.Is(failed, backup.ErrDamaged) {
		return failed
	}
	return err
}
