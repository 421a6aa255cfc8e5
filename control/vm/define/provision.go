package define

import (
	"cmp"
	"context"
	"errors"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/snapshots"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/node/snapshot"
	"ringo/node/store"
	"ringo/node/vm"
)

// provisioning makes one VM with its disk.
type provisioning struct {
	*Editor
	v1.Provision
	disk   string // POOL/NAME of its first disk
	upload string // of the volume that the client uploads
	text   []byte
	clone  *snapshot.Clone // nil without From
	made   []string        // volumes to delete after a failure

	newVolumes []string // of NewDisks

	autostart bool // as the definition has it
}

// CheckProvision returns what StartProvision would make, before the client uploads anything.
func (s *Editor) CheckProvision(n v1.Provision) (v1.ProvisionPlan, error) {
	p := &provisioning{Editor: s, Provision: n}
	defer p.close()
	if err := p.checkShares(); err != nil {
		return v1.ProvisionPlan{}, err
	}
	err := p.plan(false)
	if n.Image != "" {
		p.upload = ""
	}
	return v1.ProvisionPlan{Text: string(p.text), Upload: p.upload}, fault.WithoutLines(err, p.fieldOf)
}

// StartProvision starts a task that creates a VM. A failure removes everything except the uploaded volume. The
// exception is a complete VM that merely fails to start: it is kept, unless it is a clone of a template.
func (s *Editor) StartProvision(u users.User, n v1.Provision) (*task.Task, error) {
	p := &provisioning{Editor: s, Provision: n}
	if err := p.checkShares(); err != nil {
		return nil, err
	}
	if err := p.plan(n.Image == ""); err != nil {
		p.close()
		return nil, fault.WithoutLines(err, p.fieldOf)
	}
	t, err := s.Tasks.OfVM(n.Name).Start(u.Name, "create VM "+n.Name, 0, func(ctx context.Context, t *task.Task) error {
		defer p.close()
		p := p
		if n.Image != "" {
			var err error
			if p, err = p.fetchImage(ctx, t, n); err != nil {
				return err
			}
		}
		if err := p.create(ctx, t); errors.Is(err, vm.ErrInDoubt) {
			return err
		} else if err != nil {
			return errors.Join(err, s.Discard(p.made))
		}
		if p.clone != nil {
			t.SetResult(snapshots.CloneResult(p.clone, !p.autostart && !n.Protect && !p.fromTemplate()))
		}
		if !n.Start {
			return nil
		}
		if _, err := s.Power.Act(ctx, u, n.Name, v1.ActionStart, nil); err != nil && p.fromTemplate() {
			return p.undo(ctx, u, err)
		} else if err != nil {
			return errcode.Conflict.New("the VM "+n.Name+" is created, but does not start: "+fault.Summary(err), "")
		}
		return nil
	})
	if err != nil {
		p.close()
	}
	return t, err
}

func (p *provisioning) close() {
	if p.clone != nil {
		p.clone.Close()
	}
}

// create makes the disk and the VM, or no VM.
func (p *provisioning) create(ctx context.Context, t *task.Task) error {
	defer p.Events.Changed("volumes")
	for i, volume := range p.newVolumes { // first, since a clone defines its VM
		if err := p.Volumes.Create(volume, p.NewDisks[i].Size, 0); err != nil {
			return err
		}
		p.made = append(p.made, volume)
	}
	var err error
	volumes, made := p.Volumes, []string{p.disk}
	switch {
	case p.clone != nil:
		made, err = p.clone.Volumes(), p.clone.Run(ctx, func(done uint64) { t.Progress(done, max(done, p.clone.Size())) })
	case p.Template != "":
		err = volumes.Clone(ctx, p.Template, v1.VolumeClone{Name: p.disk, Decrypt: p.Decrypt})
	case p.Upload == v1.UploadImage:
		made = nil // an uploaded image stays, and p.made has a fetched one
	default:
		err = volumes.Create(p.disk, cmp.Or(p.Disk, defaultDisk), 0)
	}
	if err != nil {
		return err
	}
	p.made = append(p.made, made...)
	if p.clone == nil {
		if _, err := p.save(ctx, change{name: p.Name, text: p.text, proven: true}); err != nil {
			return err
		}
	}
	if v, absent := volumes.Find(p.disk); absent == nil && v.Size < p.Disk {
		err = volumes.Resize(p.disk, p.Disk, nil)
	}
	if err = cmp.Or(err, ctx.Err()); err == nil && p.Protect {
		_, err = p.HA.Protect(ctx, p.Name, v1.Protect{}, nil)
	}
	if err != nil {
		return errors.Join(err, p.Node.Editor.Delete(p.Name, store.Any))
	}
	return nil
}
