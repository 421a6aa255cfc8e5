package replica

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/event"
	"ringo/control/fault"
	"ringo/control/outbound"
	"ringo/control/replicated"
	"ringo/control/task"
	"ringo/internal/limits"
	"ringo/internal/release"
	"ringo/memory/budget"
	"ringo/node"
)

const (
	defaultEvery = 15 * time.Minute
	minMaxAge    = 10 * time.Minute
	minRate      = 64 << 10
	// maxName leaves room for the name of the test VM.
	maxName = 63 - len(testSuffix)
)

// Env is what replicas need of their node.
type Env struct {
	Self   string // the node's name
	Node   *node.Node
	Tables *replicated.Tables
	Tasks  *task.Manager
	Events *event.Feed
	Heap   *budget.Account
	Dial   outbound.Dialer
	Secret func(name string) (string, error)

	// Members names the other nodes of the cluster, and Answers reports whether one can sync replicas now.
	Members func() []string
	Answers func(ctx context.Context, node string) bool

	// These are for VMs of this node, and for HA VMs.
	DefineVM  func(v1.RestoreVM) error
	DeleteVM  func(ctx context.Context, name string) error
	IsRunning func(name string) bool
}

// Manager has the replicas of a cluster, or of a single node. Any goroutine may use it.
type Manager struct {
	*Catalog
	env             Env
	statuses, tests replicated.Table

	mu     sync.Mutex       // guards what follows, and the fields of the slots
	slots  map[string]*slot // by name
	absent map[string]bool  // members that did not answer when they were last asked
}

// definition is a replica as all members know it. What it holds is in its pool.
type definition struct {
	v1.ReplicaSettings
	Name  string    `json:"name"`
	ID    string    `json:"id"`  // random; it is in the names of its volumes
	Key   string    `json:"key"` // of its exports
	Added time.Time `json:"added"`
	Node  string    `json:"node"`
	// Shared says that all its volumes are in cluster pools, so that another node can take over.
	Shared bool `json:"shared,omitempty"`
	// Reversed says that it takes the place of a VM of its name.
	Reversed bool `json:"reversed,omitempty"`
}

func (d *definition) every() time.Duration { return time.Duration(d.Every) * time.Second }

func (d *definition) maxAge() time.Duration {
	return cmp.Or(time.Duration(d.MaxAge)*time.Second, max(3*d.every(), minMaxAge))
}

// storedStatus has the ID, so that it does not count for a later replica of the name.
type storedStatus struct {
	v1.ReplicaStatus
	ID     string        `json:"id"`
	VMName string        `json:"vm-name,omitempty"`         // the last known name of the VM with VMID
	Points []storedPoint `json:"recovery-points,omitempty"` // the oldest first
}

// New makes a manager. It starts no goroutine.
func New(env Env) *Manager {
	t := env.Tables
	return &Manager{Catalog: NewCatalog(env.Node.Pools, t), env: env, statuses: t.Table("replica-status"), tests: t.Table("replica-test"), slots: map[string]*slot{}}
}

func (m *Manager) storedStatus(d *definition) storedStatus {
	if s, _ := replicated.Decode[storedStatus](m.statuses, d.Name); s.ID == d.ID {
		return s
	}
	return storedStatus{}
}

func (m *Manager) setStatus(d *definition, s storedStatus) {
	s.ID = d.ID
	if err := m.statuses.SetLater(d.Name, encoded(s)); err != nil {
		m.env.Node.Log.Warnf("replica %s: its status is not stored: %v", d.Name, err)
	}
	m.env.Events.Changed("replicas")
}

// encoded is for this package's types, which all have a form in JSON.
func encoded(v any) []byte {
	text, _ := json.Marshal(v)
	return text
}

// List describes the replicas, by name.
func (m *Manager) List() (list []v1.Replica) {
	for _, d := range m.all() {
		status := m.storedStatus(d)
		r := v1.Replica{Name: d.Name, Settings: d.ReplicaSettings, Node: m.runner(d), ReplicaStatus: status.ReplicaStatus, Points: status.listPoints()}
		r.Settings.VM = cmp.Or(status.VMName, d.VM)
		if tried, err := m.lockFailure(d.Name); tried.After(r.Tried) {
			r.Tried, r.Error = tried, err
		}
		if !r.Taken.IsZero() {
			r.Age = new(max(time.Since(r.Taken), 0).Seconds())
		}
		r.TooOld, r.TestNode = time.Since(cmp.Or(r.Taken, d.Added)) > d.maxAge(), m.TestNode(d.Name)
		list = append(list, r)
	}
	return list
}

// Put adds a replica, whose first sync begins within seconds, or changes its settings.
func (m *Manager) Put(ctx context.Context, name string, s v1.ReplicaSettings) (v1.Applied, error) {
	end, err := m.begin(ctx, name, interrupting)
	if err != nil {
		return v1.Applied{}, err
	}
	defer end()
	old, _ := m.find(name)
	if old != nil {
		s.Pool = cmp.Or(s.Pool, old.Pool)
		if s.VM == "" || s.VM == m.sourceVM(old).Name {
			s.VM = old.VM
		}
		// Clients of release 0.3 omit these fields, so keep the stored values.
		s.KeepLast, s.KeepHourly, s.KeepDaily = cmp.Or(s.KeepLast, old.KeepLast), cmp.Or(s.KeepHourly, old.KeepHourly), cmp.Or(s.KeepDaily, old.KeepDaily)
		s.HoldAbove = cmp.Or(s.HoldAbove, old.HoldAbove)
	}
	d, err := m.newDefinition(name, s)
	switch {
	case err != nil:
		return v1.Applied{}, err
	case old != nil && d.Pool != old.Pool:
		return v1.Applied{}, errUnchangeable(old, m.sourceVM(old).Name)
	case old != nil:
		if d.VM != old.VM {
			if err := m.checkRenamed(ctx, old, d); err != nil {
				return v1.Applied{}, err
			}
		}
		old.ReplicaSettings, d = d.ReplicaSettings, old
	case m.hasVM(name):
		return v1.Applied{}, errcode.Conflict.Suggest("there is a VM "+name+", and a promotion would need that name", remedy.RenameOrReverseReplica)
	}
	if _, _, err := m.reach(ctx, d); err != nil && old == nil { // allowed for an existing replica, whose source may be gone for good
		return v1.Applied{}, err
	}
	if old == nil {
		return m.add(ctx, d)
	}
	defer m.env.Events.Changed("replicas")
	warnings, err := m.definitions.Set(ctx, name, encoded(d))
	return v1.Applied{Warnings: warnings}, err
}

func (m *Manager) hasVM(name string) bool {
	_, err := m.env.Node.VMs.Identity(name)
	return err == nil
}

// newDefinition checks settings, and fills in their defaults.
func (m *Manager) newDefinition(name string, s v1.ReplicaSettings) (*definition, error) {
	s.VM, s.Every = cmp.Or(s.VM, name), cmp.Or(s.Every, int(defaultEvery/time.Second))
	if pools := m.env.Node.Pools.Stores(); s.Pool == "" && len(pools) == 1 {
		s.Pool = pools[0].Name
	}
	switch {
	case !bundle.IsName(name) || len(name) > maxName:
		return nil, fault.Field("name", "it has 1 to %d letters, digits, '.', '_' and '-'", maxName)
	case !bundle.IsName(s.VM):
		return nil, fault.Field("vm", "%s cannot name a VM", limits.Quote(s.VM))
	case !x509.NewCertPool().AppendCertsFromPEM([]byte(s.CA)) || strings.Contains(s.CA, "PRIVATE KEY"):
		return nil, fault.Field("ca", "expected the certificate of the source's CA in PEM format, and no key")
	case s.Rate != 0 && s.Rate < minRate:
		return nil, fault.Field("rate", "found %d, expected %d at least", s.Rate, minRate)
	case s.Pool == "":
		return nil, fault.Field("pool", "say which pool takes the replica")
	case strings.Contains(s.Proxy, "@"):
		return nil, fault.Field("proxy", "expected http://HOST:PORT")
	}
	if cmp.Or(s.KeepLast, s.KeepHourly, s.KeepDaily, s.HoldAbove) != nil {
		if err := m.env.Node.Level().Require(release.Level04, "the retention of recovery points"); err != nil {
			return nil, err
		}
	}
	if _, err := m.store(s.Pool); err != nil {
		return nil, fault.Field("pool", "%v", err)
	}
	if _, err := m.env.Secret(s.Secret); err != nil {
		return nil, fault.FieldWithRemedy("secret", remedy.SetSecret, "there is no such secret") // it may be the token itself
	}
	s.From = slices.Clone(s.From)
	for i, from := range s.From {
		if s.From[i] = addressOf(from); s.From[i] == "" {
			return nil, fault.Field("from", "entry %d: expected HOST, HOST:PORT or https://HOST:PORT", i+1)
		}
	}
	for _, network := range s.Networks {
		if !slices.Contains(m.networks(), m.env.Node.Config.Bundle().PresentNetworkName(network)) {
			return nil, fault.Field("networks", "the node has no network %s; there are %q", limits.Quote(network), m.networks())
		}
	}
	return &definition{
		ReplicaSettings: s, Name: name, ID: random(6), Key: rand.Text(), Added: time.Now(), Node: m.env.Self, Shared: m.isShared(s.Pool),
	}, nil
}

func random(n int) string { return strings.ToLower(rand.Text()[:n]) }

// isShared reports whether name refers to a cluster pool. name is a pool or a full volume name.
func (m *Manager) isShared(name string) bool { return m.env.Node.Pools.ClusterPool(name) != nil }

// hasSlabs reports whether a pool stores snapshots within their volumes. name is a pool or a full volume name.
func (m *Manager) hasSlabs(name string) bool { return m.env.Node.Pools.SlabPool(name) != nil }

func (m *Manager) networks() (names []string) {
	for _, n := range m.env.Node.Config.Bundle().Networks {
		names = append(names, n.Name)
	}
	return names
}

// add publishes the definition of a new replica, and then makes its lock volume, so that a failure leaves
// no volume that belongs to nothing.
func (m *Manager) add(ctx context.Context, d *definition) (v1.Applied, error) {
	defer m.env.Events.Changed("replicas")
	p, err := m.store(d.Pool)
	if err != nil {
		return v1.Applied{}, err
	}
	warnings, err := m.definitions.Set(context.WithoutCancel(ctx), d.Name, encoded(d))
	if err != nil {
		return v1.Applied{}, err
	}
	if err = p.Create(d.lockName(), lockSize); err != nil && absent(p.Delete(d.lockName())) {
		m.forget(ctx, d.Name)
	}
	return v1.Applied{Warnings: warnings}, err
}

// Remove moves a replica's volumes to the trash, and has the source delete its snapshots.
func (m *Manager) Remove(ctx context.Context, name string) (done v1.Applied, err error) {
	end, err := m.begin(ctx, name, interrupting)
	if err != nil {
		return done, err
	}
	defer end()
	d, err := m.find(name)
	if err == nil {
		done.Warnings, err = m.abandonTest(ctx, name)
	}
	if err != nil {
		return done, err
	}
	promoted := false
	if m.runner(d) != m.env.Self || !m.hasPool(d.Pool) {
		done.Warnings = append(done.Warnings, fmt.Sprintf("its volumes, with %s in their names, stay in the pool %s of node %s, which cannot be reached", d.ID, d.Pool, d.Node))
	} else if promoted, err = m.discard(d); err != nil {
		return done, err
	}
	if !promoted { // else the source's snapshot is the base of the way back
		if err := m.release(ctx, d); err != nil {
			done.Warn(advice.Compose("the source keeps its snapshot: "+fault.Summary(err), remedy.DeleteSourceSnapshot))
		}
	}
	done.Warnings = append(done.Warnings, m.forget(ctx, name)...)
	return done, nil
}

func (m *Manager) hasPool(name string) bool {
	_, err := m.store(name)
	return err == nil || m.isShared(name)
}

// release has the source delete the snapshots of a replica.
func (m *Manager) release(ctx context.Context, d *definition) error {
	s, _, err := m.reach(ctx, d)
	if err == nil {
		_, err = s.bases(ctx, v1.ExportBases{Key: d.Key, Prune: true})
	}
	return err
}

func (m *Manager) forget(ctx context.Context, name string) (warnings []string) {
	defer m.env.Events.Changed("replicas")
	m.statuses.DeleteLater(name)
	if m.TestNode(name) != "" {
		m.tests.DeleteLater(name)
	}
	return m.definitions.Delete(context.WithoutCancel(ctx), name)
}

// start runs an operation on a replica as a task, when it has its turn.
func (m *Manager) start(user, name, what string, how turn, do func(context.Context, *definition, *task.Task) error) (*task.Task, error) {
	if _, err := m.find(name); err != nil {
		return nil, err
	}
	return m.env.Tasks.Start(user, what+" replica "+name, 0, func(ctx context.Context, t *task.Task) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		end, err := m.begin(ctx, name, how)
		if err != nil {
			return err
		}
		defer end()
		defer m.env.Events.Changed("volumes")
		if how == waiting {
			m.interruptBy(name, cancel)
		}
		d, err := m.find(name)
		if err != nil {
			return err
		}
		return do(ctx, d, t)
	})
}
