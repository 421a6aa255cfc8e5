package jobs

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/backup/catalog"
	"ringo/control/backup/exports"
	"ringo/control/backup/repository"
	"ringo/control/backup/schedule"
	"ringo/control/cluster/peers"
	"ringo/control/fault"
	"ringo/hv"
	"ringo/internal/vmid"
	"ringo/node/snapshot"
	"ringo/storage/sparse"
)

// remoteVMsTTL is how long a session relies on what it has heard of the other nodes' VMs.
const remoteVMsTTL = time.Minute

// backupSession backs VMs up to an open target. It implements schedule.Session.
type backupSession struct {
	*Host
	*catalog.Connection
	remote []v1.VM
	asked  time.Time
}

// Backup implements schedule.Session.
func (s *backupSession) Backup(ctx context.Context, o schedule.Order) (_ schedule.Made, err error) {
	j, series, vm := o.Job, o.Series, o.Series.VM.Ref()
	o.Notes = cmp.Or(o.Notes, j.NotesFor(bundle.NotesValues{VM: vm.Name, Tags: o.Tags, Node: s.Cluster.Self, Cluster: s.Cluster.Origin()}))
	if vm.Name == backup.SettingsName {
		return s.saveSettings(ctx, series.Label(), o.Notes)
	}
	defer func() {
		isVM := func(v schedule.VM) bool { return vm.Is(v.Subject().Ref()) }
		if errors.Is(err, hv.ErrMoving) || err != nil && !slices.ContainsFunc(s.Share().VMs, isVM) {
			err = fmt.Errorf("%w: %w", schedule.ErrMigrating, err)
		}
	}()
	if err := s.checkNoNamesake(ctx, vm); err != nil {
		if v, absent := s.Node.VMs.Find(vm.Name); absent == nil {
			err = cmp.Or(v.Busy(), err) // not a real namesake: during a migration, both nodes list the VM
		}
		return schedule.Made{}, err
	}
	if err := fault.Reserve(s.Heap, repository.BackupHeap, "a backup"); err != nil {
		return schedule.Made{}, err
	}
	defer s.Heap.Give(repository.BackupHeap)
	from := &exportSource{host: s.Host, vm: vm.Selector()}
	var notes []string
	e := backup.Engine{
		From: from, To: s.Repository, VM: vm.Name, Identity: series.VM.VMIdentity,
		Origin: s.Cluster.Origin(), Job: series.Label(), Rate: j.Rate, SkipNamed: o.Skip, Notes: o.Notes,
		Note:     func(format string, args ...any) { notes = append(notes, fmt.Sprintf(format, args...)) },
		Progress: func(disk int, done, _ uint64) { o.Progress(from.position(disk, done)) },
	}
	b, err := e.Run(ctx)
	if err != nil {
		return schedule.Made{}, err
	}
	var read, stored uint64
	for _, d := range b.Disks() {
		read, stored = read+d.Received, stored+d.Stored
	}
	line := fmt.Sprintf("%s, %.1f MiB read, %.1f MiB stored", b.ID, float64(read)/(1<<20), float64(stored)/(1<<20))
	return schedule.Made{ID: b.ID, Line: strings.Join(append([]string{line}, notes...), "; "), Stored: stored}, nil
}

// checkNoNamesake fails if a VM has no ID and another node has a local VM of the same name. The backups of the two
// would be mixed up.
func (s *backupSession) checkNoNamesake(ctx context.Context, vm vmid.Ref) error {
	if vm.ID != "" {
		return nil
	}
	isNamesake := func(v v1.VM) bool { return v.Name == vm.Name }
	if time.Since(s.asked) >= remoteVMsTTL || slices.ContainsFunc(s.remote, isNamesake) { // ask again before failing: the VM may have migrated here since
		s.remote, _ = s.Cluster.RemoteVMs(ctx) // an unreachable node must not stop backups
		s.asked = time.Now()
	}
	if i := slices.IndexFunc(s.remote, isNamesake); i >= 0 {
		return errcode.Conflict.Errorf("the node %s has another VM of this name; rename one of the two", s.remote[i].Node)
	}
	return nil
}

// Verify implements schedule.Session.
func (s *backupSession) Verify(ctx context.Context, series backup.Series, share repository.Share) (repository.Verified, error) {
	if err := fault.Reserve(s.Heap, repository.ReaderHeap, "a verification"); err != nil {
		return repository.Verified{Next: share.From}, err
	}
	defer s.Heap.Give(repository.ReaderHeap)
	home, err := s.Home(ctx, series.VM)
	if err != nil {
		return repository.Verified{Next: share.From}, err
	}
	share.Origin, share.Only = s.Cluster.Origin(), series.Has
	return s.VerifyShare(ctx, home, share)
}

// Prune implements schedule.Session.
func (s *backupSession) Prune(ctx context.Context, j *bundle.BackupJob, series backup.Series) (repository.Pruned, error) {
	if err := fault.Reserve(s.Heap, repository.PruneHeap, "a prune"); err != nil {
		return repository.Pruned{}, err
	}
	defer s.Heap.Give(repository.PruneHeap)
	home, err := s.Home(ctx, series.VM)
	if err != nil {
		return repository.Pruned{}, err
	}
	o := repository.PruneOptions{Keep: backup.Retention(j.Keep), Zone: j.Zone, Origin: s.Cluster.Origin(), AnyJob: true, Only: series.Has}
	return s.Repository.Prune(ctx, home, o)
}

// exportSource is a VM of this node as a backup.Source.
type exportSource struct {
	host  *Host
	vm    string          // a selector, so that the backup outlasts a rename
	disks []v1.ExportDisk // of the last export
}

// position converts an offset in one disk to the progress over all disks.
func (s *exportSource) position(disk int, offset uint64) (done, total uint64) {
	for _, d := range s.disks {
		if d.Number == disk {
			done = total + offset
		}
		total += d.Size
	}
	return done, total
}

func (s *exportSource) Open(ctx context.Context, n v1.NewExport) (v1.Export, error) {
	x, err := s.host.Exports.Open(ctx, s.vm, n)
	s.disks = x.Disks
	if n.Resume.Name != "" && errors.Is(err, snapshot.ErrNotFound) {
		err = backup.ErrSnapshotGone
	}
	return x, err
}

func (s *exportSource) Close(_ context.Context, export string) error {
	return s.host.Exports.Close(s.vm, export)
}

func (s *exportSource) Read(ctx context.Context, export string, d v1.ExportDisk, from uint64, changes bool, write backup.WriteFunc) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return exports.Piped(func(to io.Writer) error {
		return s.host.Exports.Download(ctx, s.vm, export, d.Number, from, changes, to)
	},
		func(delta io.Reader) error {
			defer cancel() // the download may wait for its storage
			return sparse.ReadDelta(delta, from, d.Size, write)
		})
}

func (s *exportSource) Snapshots(context.Context) (names []string, err error) {
	vm, err := s.host.VMs.Resolve(s.vm)
	if err != nil {
		return nil, err
	}
	all, err := s.host.Node.Snapshots.List(vm.Name)
	for _, x := range all {
		names = append(names, x.Name)
	}
	return names, err
}

func (s *exportSource) DeleteSnapshot(_ context.Context, name string) error {
	vm, err := s.host.VMs.Resolve(s.vm)
	if err != nil {
		return err
	}
	return s.host.Snapshots.Delete(vm.Name, name)
}

// saveSettings backs up the configuration of the node or of its cluster, without secrets. A node that does
// not answer is noted in the backup.
func (s *backupSession) saveSettings(ctx context.Context, series, notes string) (schedule.Made, error) {
	own, err := s.Settings.Export()
	if err != nil {
		return schedule.Made{}, err
	}
	x := &backup.Settings{Nodes: map[string]string{s.Cluster.Self: own.Text}}
	if x.Users, err = json.Marshal(s.Users.Keys().Directory.Save(false)); err == nil && s.Cluster.Joined() {
		err = s.addCluster(ctx, x)
	}
	if err != nil {
		return schedule.Made{}, err
	}
	b := &backup.Backup{Name: backup.SettingsName, Origin: s.Cluster.Origin(), Job: series, Notes: notes, Made: time.Now().UTC(), Settings: x}
	if err := backup.AddSettings(ctx, s.Repository, b); err != nil {
		return schedule.Made{}, err
	}
	return schedule.Made{ID: b.ID, Line: strings.Join(append([]string{b.ID}, x.Omitted...), "; without ")}, nil
}

func (s *backupSession) addCluster(ctx context.Context, x *backup.Settings) error {
	cluster, err := s.Membership.Configuration()
	if err != nil {
		return err
	}
	shared, err := s.Shared.Get()
	if err != nil {
		return err
	}
	x.Cluster, x.Shared, x.Pools = &cluster, shared.Text, backup.ClusterPools(s.Volumes.Pools())
	for _, node := range s.Cluster.OtherNodes() {
		limited, cancel := context.WithTimeout(ctx, 3*peers.Timeout)
		own, err := s.Cluster.Peers.API(s.Cluster.SystemUser(), node).Settings().Get(limited)
		cancel()
		if err != nil {
			x.Omitted = append(x.Omitted, fmt.Sprintf("the settings of node %s: %s", node, fault.Summary(err)))
		} else {
			x.Nodes[node] = own.Text
		}
	}
	return ctx.Err()
}
