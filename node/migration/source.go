package migration

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/hv/migrate"
	"ringo/node/log"
	"ringo/node/store"
	"ringo/node/vm"
)

// Options configures one live migration.
type Options struct {
	migrate.Options
	To    string // address of the destination
	Check bool   // only run the precheck
	// AllowPostCopy lets a migration that does not converge switch to post-copy.
	AllowPostCopy bool
	// Decrypt lets volumes and snapshots of an encrypted pool go to a plain one.
	Decrypt bool
	// KeepStored refuses a destination without node.state for a local VM whose definition this node stores.
	KeepStored bool
	// SharesStorage says that the destination is a member of the same cluster, and can take shared disks over.
	SharesStorage bool
	// Pools and Networks map the pools and networks of a VM without HA to the destination's.
	Pools, Networks Mapping
	// VLANNetworks are the destination's networks that are a VLAN. A NIC that is mapped to one loses vlan and trunk.
	VLANNetworks []string
	// Abandoned tells, after the commit, whether the VM has ended on the destination. It may be nil.
	Abandoned func() bool
}

// minSpread is the least memory of a VM that gets several connections.
const minSpread = 128 << 20

// connections returns how many connections a migration uses: one for each CPU of a small node, and at most one for
// every two CPUs of a large one.
func connections(cpus int) int { return min(cpus, max(4, cpus/2), migrate.MaxConnections) }

func (o *Options) spread(v *vm.VM, dial Dialer) {
	if v.Definition().Memory >= minSpread {
		o.Connections, o.Dial = connections(runtime.NumCPU()), dial
	}
}

// Migrate sends a local VM, running or stopped, to another node, with its definition, its local disks and
// its snapshots. An error of the type migrate.PrecheckError has all that the precheck has found. After any error but
// errdefs.ErrClosing, migrate.ErrForgotten and ErrPostCopy the VM is here as before.
func (m *Manager) Migrate(ctx context.Context, name string, dial Dialer, o Options) error {
	v, err := m.env.VMs.Find(name)
	if err != nil {
		return err
	}
	if v.IsHA() {
		return fmt.Errorf("VM %s: %w, which migrates it by itself", name, vm.ErrHA)
	}
	if !o.Check {
		defer m.env.Snapshots.BeginMove(name)()
	}
	p, err := m.plan(ctx, v, &o)
	if err != nil {
		return err
	}
	if !p.hello.Stopped {
		o.spread(v, dial)
		defer o.preparePostCopy(dial).Close()
	}
	return m.begin(ctx, p, dial, o, func(conn io.ReadWriter, out outgoing) error {
		r := &store.Migration{ID: p.hello.ID, VM: name, Stage: store.InDoubt, Address: o.To, Volumes: p.leaving()}
		if err := m.env.Snapshots.DeleteSuperseded(name); err != nil {
			return errors.Join(err, m.abort(v, out, r, err))
		}
		p.dropSplitBases()
		o.Parts, o.PartBytes = p.parts()
		o.BeforeFreeze = func(to migrate.Target) error {
			if err := p.checkSizes(); err != nil {
				return err
			}
			r.Node, r.Stateless = to.Name, to.Stateless
			return m.records.AddMigration(*r)
		}
		o.ReportDowntime = func(t time.Duration) {
			v.Log().Logf(log.LevelInfo, "VM %s: downtime of its migration: %v", name, t.Round(100*time.Microsecond))
		}
		var sent migrate.Outgoing = out
		if live, ok := out.(*vm.Outgoing); ok {
			sent = live.Handover()
		} else {
			o.ReportDowntime = nil
		}
		err := migrate.Send(ctx, conn, p.hello, sent, o.Options)
		if errors.Is(err, migrate.ErrInDoubt) {
			v.Log().Logf(log.LevelWarn, "VM %s: %v; it stays paused until %s has said whether it runs there", name, err, o.To)
			runs, unresolved := m.resolveInDoubt(v, dial, r)
			if errors.Is(unresolved, migrate.ErrForgotten) {
				return errors.Join(unresolved, m.leaveInDoubt(v, out))
			} else if unresolved != nil {
				return errors.Join(err, unresolved)
			}
			if runs {
				err = nil
			}
		}
		p.unlock()
		if err != nil {
			return errors.Join(err, m.abort(v, out, r, err))
		}
		if o.PostCopy.Remainder() != nil {
			_, _ = m.records.SetStage(r.ID, store.Committed) // cleanupSource repeats it, and reports an error
			err = m.servePages(v, &o)
		}
		return errors.Join(err, m.cleanupSource(v, out, dial, r))
	})
}

// MigrateHA sends a running HA VM, which this node owns in an epoch, to another node. commit proposes the entry of the
// cluster log; see migrate.Options.Commit. From that call on, only the cluster says where the VM runs. After an earlier
// error it runs on here.
func (m *Manager) MigrateHA(ctx context.Context, name string, epoch uint64, dial Dialer, o Options, commit func(context.Context, error) error) error {
	v, err := m.env.VMs.Find(name)
	if err != nil {
		return err
	}
	if !v.IsHA() {
		return errcode.Conflict.Errorf("VM %s: the cluster does not have it", name)
	}
	p, err := m.plan(ctx, v, &o)
	if err != nil {
		return err
	}
	p.hello.Epoch = epoch
	o.spread(v, dial)
	defer o.preparePostCopy(dial).Close()
	return m.begin(ctx, p, dial, o, func(conn io.ReadWriter, out outgoing) error {
		proposed := false
		o.Commit = func(ctx context.Context, why error) error {
			proposed = true
			return commit(ctx, why)
		}
		o.ReportDowntime = func(t time.Duration) {
			m.env.Log.Infof("VM %s: was paused for some %v until the cluster had committed its migration to %s", name, t.Round(100*time.Microsecond), o.To)
		}
		err := migrate.Send(ctx, conn, p.hello, out.(*vm.Outgoing).AwaitCluster(), o.Options)
		if err != nil {
			v.Log().Logf(log.LevelWarn, "VM %s: live migration has failed: %v", name, err)
		}
		if err != nil && !proposed {
			m.env.VMs.HA().Run(v)
		}
		if o.PostCopy.Remainder() == nil || !proposed {
			return err
		}
		if err == nil {
			return m.servePages(v, &o)
		}
		_ = o.PostCopy.Wait(o.Abandoned) // a commit that is in doubt may still be applied
		return err
	})
}

// outgoing is a VM that is reserved for its migration: a *vm.Outgoing, or a vm.StoppedOutgoing.
type outgoing interface {
	migrate.Outgoing
	LockDefinition(described *bundle.VM) bool
	Abort() error
	ShutDownIfClosing() error
	Commit(address string) error
}

// begin connects, and then runs either the precheck or send.
func (m *Manager) begin(ctx context.Context, p *plan, dial Dialer, o Options, send func(io.ReadWriter, outgoing) error) error {
	v := p.vm
	conn, err := dial(ctx)
	if err != nil {
		return fmt.Errorf("VM %s: migrate to %s: %w", v.Name(), o.To, err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if o.Check {
		return migrate.Check(conn, p.hello)
	}
	var out outgoing
	if p.hello.Stopped {
		out, err = v.StartStoppedMigration(p.disks())
	} else {
		out, err = v.StartMigration(p.disks())
	}
	if err != nil {
		return err
	}
	defer p.unlock()
	if !out.LockDefinition(p.latest) || v.Definition() != p.now { // the destination would open a disk that the VM has left
		err = errcode.Conflict.Errorf("VM %s: its definition has changed while its migration began; try again", v.Name())
	} else {
		err = p.lock()
	}
	if err != nil {
		return errors.Join(err, out.Abort(), out.ShutDownIfClosing())
	}
	v.Log().Logf(log.LevelInfo, "VM %s: migrates to %s", v.Name(), o.To)
	return send(conn, out)
}

// abort resumes a VM on this node after its migration has failed.
func (m *Manager) abort(v *vm.VM, out outgoing, r *store.Migration, why error) error {
	v.Log().Logf(log.LevelWarn, "VM %s: stays here: %v", v.Name(), why)
	err := out.Abort()
	if r.Node != "" { // the record was stored
		if err := m.records.DeleteMigration(r.ID); err != nil {
			v.Log().Logf(log.LevelWarn, "VM %s: after a restart this node will ask %s once more for it: %v", v.Name(), r.Address, err)
		}
	}
	return errors.Join(err, out.ShutDownIfClosing())
}
