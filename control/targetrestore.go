package control

import (
	"cmp"
	"context"

	"ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/backup/repository"
	"ringo/control/fault"
	"ringo/control/task"
)

// restoreBuffer is how many bytes of a backup are read in one call.
const restoreBuffer = 1 << 20

// FromTarget checks the restore of a backup on a target, and begins its task.
func (s *Restores) FromTarget(ctx context.Context, u User, target string, q v1.TargetRestore) (*task.Task, error) {
	r, err := s.prepareFromTarget(ctx, u, target, q)
	if err != nil {
		return nil, err
	}
	what := "restore VM "
	if r.plan.DisksOnly {
		what = "restore disks of VM "
	}
	return r.startTask(u, r.plan.Name, what+r.plan.Name, repository.ReaderHeap, func(ctx context.Context, t *task.Task) error {
		return s.runFromTarget(ctx, t, r, target)
	})
}

// Plan is FromTarget without the task.
func (s *Restores) Plan(ctx context.Context, u User, target string, q v1.TargetRestore) (v1.RestorePlan, error) {
	r, err := s.prepareFromTarget(ctx, u, target, q)
	if err != nil {
		return v1.RestorePlan{}, err
	}
	p := v1.RestorePlan{Text: r.plan.Text, Volumes: []string{}, Notes: append(r.plan.Notes, r.effects...)}
	for _, v := range r.plan.Volumes {
		p.Volumes = append(p.Volumes, v.Name)
	}
	return p, nil
}

func (s *Restores) prepareFromTarget(ctx context.Context, u User, target string, q v1.TargetRestore) (*restoring, error) {
	if len(q.Disks) > 0 && (q.NewIdentity != nil || q.Local) {
		return nil, fault.Field("disks", "single disks make no VM, so new-identity and local have no effect")
	}
	b, err := s.targets.findVM(ctx, target, q.Backup)
	if err != nil {
		return nil, err
	}
	to := backup.Target{Name: cmp.Or(q.Name, b.Name), Pool: q.Pool, Networks: q.Networks, Replace: q.Replace, DiscardTPM: q.DiscardTPM, Disks: q.Disks}
	to.NewIdentity = *cmp.Or(q.NewIdentity, new(to.Name != b.Name))
	r := &restoring{Settings: s.settings, backup: b}
	if err := r.prepare(ctx, u, to, b.VM.Protection != nil && !q.Local && r.inCluster()); err != nil {
		return nil, err
	}
	return r, nil
}

func (s *Restores) runFromTarget(ctx context.Context, t *task.Task, r *restoring, target string) error {
	open, err := s.targets.open(ctx, target, repository.Open)
	if err != nil {
		return explainTarget(target, err)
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
				return explainTarget(target, err)
			}
			if err := write(at, part); err != nil {
				return err
			}
			at += uint64(len(part))
		}
		return ctx.Err()
	})
}
