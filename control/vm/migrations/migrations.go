package migrations

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/client"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/version"
	"ringo/control/vm/locate"
	"ringo/control/vm/vms"
	"ringo/hv/migrate"
	"ringo/internal/locked"
	"ringo/internal/release"
	"ringo/node"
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

// Manager starts live migrations.
type Manager struct {
	Node    *node.Node
	Cluster *peers.Cluster
	Tasks   *task.Manager
	VMs     *vms.Manager
	Locator *locate.Locator

	outgoing  outgoing
	elsewhere elsewhere
}

// Start migrates a VM of this node in a task, or only runs the precheck.
func (m *Manager) Start(u users.User, name string, move v1.Move, pre version.Precondition) (*task.Task, error) {
	v, err := m.VMs.LookupHere(name, pre)
	if err != nil {
		return nil, err
	}
	o, err := optionsOf(move)
	if err != nil {
		return nil, err
	}
	sender, err := m.senderFor(u, move)
	if err != nil {
		return nil, err
	}
	what := "migrate " + name + " to "
	if move.Check {
		what = "check the migration of " + name + " to "
	}
	return m.Tasks.OfVM(name).ForceStart(u.Name, what+move.To, v.Definition().Memory, func(ctx context.Context, t *task.Task) error {
		o.Progress = t.Progress
		t.SetResult(m.Node.Networks.MigrationWarnings(v.Definition())...)
		return m.Migrate(ctx, sender, v, t.ID(), o)
	})
}

func optionsOf(move v1.Move) (o migration.Options, err error) {
	o.To = move.To
	o.Check = move.Check
	o.AllowPostCopy = move.PostCopy
	o.Decrypt = move.Decrypt
	o.Downtime, o.Limit = time.Duration(move.Downtime*float64(time.Second)), move.Limit
	if o.Pools, err = migration.ParseMapping("pools", move.Pools.List()); err == nil {
		o.Networks, err = migration.ParseMapping("networks", move.Networks.List())
	}
	return o, err
}

// Precheck lists what prevents the migration of a VM to a node. It changes nothing.
func (m *Manager) Precheck(ctx context.Context, u users.User, name string, move v1.Move) ([]string, error) {
	v, err := m.VMs.LookupHere(name, nil)
	if err != nil {
		return nil, err
	}
	move.Check = true
	o, err := optionsOf(move)
	if err != nil {
		return nil, err
	}
	if u, err = m.senderFor(u, move); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, precheckTimeout)
	defer cancel()
	err = m.Migrate(ctx, u, v, "", o)
	var found migrate.PrecheckError
	if err == nil || errors.As(err, &found) {
		return found, nil
	}
	return nil, err
}

// Migrate migrates a VM to the node o.To. An HA VM migrates through the
// cluster. taskID identifies the task dedicated to this migration, and is "" if
// there is none.
func (m *Manager) Migrate(ctx context.Context, u users.User, v *vm.VM, taskID string, o migration.Options) error {
	dial := withFallback(m.Cluster.Peers.MigrationDialer(u, o.To), m.SystemDialer(o.To))
	to, _ := peers.FindMember(m.Cluster.Member, o.To)
	defer m.outgoing.begin(v1.Moving{VM: v.Name(), From: m.Cluster.Self, To: cmp.Or(to, o.To), Task: taskID}, &o)()
	if !o.Check {
		defer v.MarkMigrating(cmp.Or(to, o.To))()
		if err := v.AwaitReboot(ctx); err != nil {
			return err
		}
		if m.lastShare() != 0 {
			m.countElsewhere(ctx) // so that this migration does not begin with the whole limit
		}
		o.Share = m.share
	}
	if !v.IsHA() {
		if len(o.Networks) > 0 {
			theirs, _ := m.Cluster.Peers.API(u, o.To).Node().Networks(ctx) // on failure, the precheck reports the NIC's vlan
			o.VLANNetworks = v1.VLANNetworks(theirs)
		}
		o.SharesStorage = to != "" && m.Node.Level() >= release.Level04
		return m.Node.Migrations.Migrate(ctx, v.Name(), dial, o)
	}
	if to == "" {
		return errcode.NotFound.Suggest("there is no node "+o.To+" in the cluster", remedy.ListNodes)
	}
	return m.Cluster.Member.Migrate(ctx, v.Name(), to, dial, o)
}

// Between migrates an HA VM between any two members. With check it only runs the precheck. Canceling ctx cancels
// the migration. progress may be nil.
func (m *Manager) Between(ctx context.Context, u users.User, name, from, to string, check bool, progress func(done, total uint64)) error {
	if from == m.Cluster.Self {
		v, err := m.Node.VMs.Find(name)
		if err != nil {
			return err
		}
		return m.Migrate(ctx, u, v, "", migration.Options{To: to, Check: check, Progress: progress})
	}
	source := m.Cluster.Peers.API(u, from)
	t, err := source.VMs().Migrate(ctx, name, client.Any, v1.Move{To: to, Check: check})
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
			last, end := context.WithTimeout(context.WithoutCancel(ctx), peers.Timeout)
			defer end()
			_ = source.Tasks().Cancel(last, t.ID) // if this fails, the migration goes on
			return ctx.Err()
		}
		now, err := source.Tasks().Get(ctx, t.ID)
		switch no := (*v1.Error)(nil); {
		case err == nil:
			t, heard = now, time.Now()
		case errors.As(err, &no) && no.Status == http.StatusNotFound, time.Since(heard) > pollTimeout:
			return err // the node was restarted, or is lost
		}
	}
}

// SystemDialer returns a dialer to another node that acts as an administrator. It is for migrations that no user
// requested.
func (m *Manager) SystemDialer(to string) migration.Dialer {
	return func(ctx context.Context) (io.ReadWriteCloser, error) {
		return m.Cluster.Peers.MigrationDialer(m.Cluster.SystemUser(), to)(ctx) // look the user up each time: administrators may change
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

// outgoing tracks the live migrations from this node, by VM. The zero value has none.
type outgoing struct {
	mu  sync.Mutex // guards all and its values
	all map[string]*v1.Moving
}

// begin tracks a migration until end is called. It ignores a precheck, and a second migration of a
// VM, which is about to be refused.
func (m *outgoing) begin(x v1.Moving, o *migration.Options) (end func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if o.Check || m.all[x.VM] != nil {
		return func() {}
	}
	if m.all == nil {
		m.all = map[string]*v1.Moving{}
	}
	m.all[x.VM] = &x
	progress := o.Progress
	o.Progress = func(done, total uint64) {
		locked.Do(&m.mu, func() { x.Done, x.Total = done, total })
		if progress != nil {
			progress(done, total)
		}
	}
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.all, x.VM)
	}
}

// Outgoing lists the migrations from this node, sorted by VM.
func (s *Manager) Outgoing() (all []v1.Moving) {
	m, share := &s.outgoing, s.lastShare()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, x := range m.all {
		x.Limit = share
		all = append(all, *x)
	}
	slices.SortFunc(all, func(a, b v1.Moving) int { return cmp.Compare(a.VM, b.VM) })
	return all
}
