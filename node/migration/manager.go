package migration

import (
	"context"
	"io"
	"sync"

	"ringo/hv/migrate"
	"ringo/memory/budget"
	"ringo/node/log"
	"ringo/node/snapshot"
	"ringo/node/storage"
	"ringo/node/store"
	"ringo/node/vm"
)

// Env is what live migration needs of its node.
type Env struct {
	Life      context.Context // ends when the node begins to power off
	Log       *log.Log
	Config    *store.Config
	VMs       *vm.Manager
	Editor    *vm.Editor
	Pools     *storage.Pools
	Storage   *storage.Backends
	Heap      *budget.Account // is charged for the messages of incoming migrations
	Snapshots *snapshot.Manager
}

// Manager migrates VMs to other nodes and from them. Any goroutine may use it.
type Manager struct {
	env      Env
	records  *store.Store
	target   migrate.Destination
	followUp sync.Once
}

// New makes the manager of a node.
func New(env Env) *Manager {
	m := &Manager{env: env, records: env.Config.Store()}
	m.target.Heap = env.Heap
	m.target.Host = &destination{Env: &m.env, records: m.records, active: map[string]*incoming{}}
	return m
}

// Role returns this node's part in the migration of a VM without HA: it is the destination before the commit,
// or the source from the switchover on.
func (m *Manager) Role(name string) (incoming bool, destination string) {
	for _, r := range m.records.MigrationsOf(name) {
		switch r.Stage {
		case store.Receiving:
			incoming = true
		case store.InDoubt, store.Committed:
			destination = r.Node
		}
	}
	return incoming, destination
}

// Dialer opens a connection to the other node, which it has authenticated.
type Dialer func(context.Context) (io.ReadWriteCloser, error)

// Receive serves one connection of a source: a migration, a precheck, or a question about an
// earlier migration. The caller has authenticated the other node.
func (m *Manager) Receive(conn io.ReadWriter) error {
	err := m.target.Serve(conn)
	if err != nil {
		m.env.Log.Warnf("a VM from another node: %v", err)
	}
	return err
}
