package control

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/control/version"
	"ringo/hv/migrate"
	"ringo/node/migration"
	"ringo/node/vm"
)

const (
	// precheckTimeout is how long the destination may take for Precheck.
	precheckTimeout = 5 * time.Second
	// pollInterval is how often another node is asked for the progress of a migration, and
	// pollTimeout how long it may fail to answer.
	pollInterval = 200 * time.Millisecond
	pollTimeout  = 30 * time.Second
)

// Migrations starts live migrations.
type Migrations struct {
	*env
	vms      *VMs
	outgoing outgoing
}

// Start migrates a VM of this node in a task, or only runs the precheck.
func (m *Migrations) Start(u User, name string, move v1.Move, pre version.Precondition) (*task.Task, error) {
	v, err := m.vms.checked(name, pre)
	if err != nil {
		return nil, err
	}
	what := "move " + name + " to "
	if move.Check {
		what = "look whether " + name + " can migrate to "
	}
	return m.local.Tasks.OfVM(name).ForceStart(u.Name, what+move.To, v.Definition().Memory, func(ctx context.Context, t *task.Task) error {
		return m.migrate(ctx, u, v, t.ID(), migration.Options{
			To: move.To, Check: move.Check, AllowPostCopy: move.PostCopy,
			Options: migrate.Options{
				Downtime: time.Duration(move.Downtime * float64(time.Second)),
				Limit:    move.Limit,
				Progress: t.Progress,
			},
		})
	})
}

// Precheck lists what prevents the migration of a VM to a node. It changes nothing.
func (m *Migrations) Precheck(ctx context.Context, u User, name, to string) ([]string, error) {
	v, err := m.node.VMs.Find(name)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, precheckTimeout)
	defer cancel()
	err = m.migrate(ctx, u, v, "", migration.Options{To: to, Check: true})
	var found migrate.PrecheckError
	if err == nil || errors.As(err, &found) {
		return found, nil
	}
	return nil, err
}

// migrate sends a VM to o.To; an HA VM goes through the cluster. taskID names the task that does
// nothing but this, if there is one.
func (m *Migrations) migrate(ctx context.Context, u User, v *vm.VM, taskID string, o migration.Options) error {
	dial := withFallback(m.peers.MigrationDialer(u, o.To), m.systemDialer(o.To))
	to, _ := FindMember(m.member, o.To)
	defer m.outgoing.begin(v1.Moving{VM: v.Name(), From: m.keys.Name, To: cmp.Or(to, o.To), Task: taskID}, &o)()
	if !v.IsHA() {
		return m.node.Migrations.Migrate(ctx, v.Name(), dial, o)
	}
	if to == "" {
		return fault.New(fault.NotFound, "there is no node "+o.To+" in the cluster", "name one of ringoctl cluster show")
	}
	return m.member.Migrate(ctx, v.Name(), to, dial, o)
}

// between migrates an HA VM between any two members, or only runs the precheck. progress may be
// nil. The end of ctx cancels the migration.
func (m *Migrations) between(ctx context.Context, u User, name, from, to string, check bool, progress func(done, total uint64)) error {
	if from == m.keys.Name {
		v, err := m.node.VMs.Find(name)
		if err != nil {
			return err
		}
		return m.migrate(ctx, u, v, "", migration.Options{To: to, Check: check, Options: migrate.Options{Progress: progress}})
	}
	source := m.peers.API(u, from)
	t, err := source.Migrate(ctx, name, v1.Move{To: to, Check: check})
	if err != nil {
		return err
	}
	for heard := time.Now(); ; {
		if over, err := t.End(); over {
			return err
		}
		if progress != nil {
			progress(t.Done, t.Total)
		}
		select {
		case <-time.After(pollInterval):
		case <-ctx.Done():
			last, end := context.WithTimeout(context.WithoutCancel(ctx), peerTimeout)
			defer end()
			_ = source.CancelTask(last, t.ID) // if this fails, the migration goes on
			return ctx.Err()
		}
		now, err := source.Task(ctx, t.ID)
		switch no := (*v1.Error)(nil); {
		case err == nil:
			t, heard = now, time.Now()
		case errors.As(err, &no) && no.Status == fault.NotFound, time.Since(heard) > pollTimeout:
			return err // the node was restarted, or is lost
		}
	}
}

// systemDialer connects to another node for work that no user asked for, as an administrator.
func (m *Migrations) systemDialer(to string) migration.Dialer {
	return func(ctx context.Context) (io.ReadWriteCloser, error) {
		return m.peers.MigrationDialer(m.systemUser(), to)(ctx) // the administrators may change
	}
}

// withFallback connects as the user. Once that has worked, it reconnects as the system if the user has
// been removed or has lost the role: a VM in post-copy or in doubt depends on it.
func withFallback(user, system migration.Dialer) migration.Dialer {
	var begun atomic.Bool
	return func(ctx context.Context) (io.ReadWriteCloser, error) {
		conn, err := user(ctx)
		if err == nil {
			begun.Store(true)
		} else if no, ok := errors.AsType[*v1.Error](err); ok && begun.Load() && (no.Status == http.StatusUnauthorized || no.Status == http.StatusForbidden) {
			return system(ctx)
		}
		return conn, err
	}
}
