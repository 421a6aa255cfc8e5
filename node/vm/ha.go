package vm

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"ringo/api/errcode"
	"ringo/hv"
	"ringo/hv/cpuid"
	"ringo/internal/cpuclaim"
	"ringo/internal/vmid"
	"ringo/internal/wait"
	"ringo/memory/backing"
	"ringo/node/log"
	"ringo/node/store"
	"ringo/storage/clusterpool"
)

// Cluster is the interface through which a node reaches its cluster. A parameter vm is a name or a selector, and key
// is a VM.Key.
type Cluster interface {
	// Confirm returns when this node has applied every entry that was committed before the call.
	Confirm(ctx context.Context) error
	// Self is this node's name, and Leads reports whether it is the leader.
	Self() string
	Leads() bool
	// AwaitLease returns when the cluster has registered this start of the node, and has granted it a lease.
	AwaitLease(ctx context.Context) error
	// EpochOf returns the epoch in which this node runs a VM; 0 if it does not. It waits for nothing.
	EpochOf(key string) uint64
	// Decided waits until a VM has left an epoch, and reports whether it passed from there
	// directly to this node, to run.
	Decided(key string, epoch uint64) bool
	// Amend changes the definition of a VM of the cluster.
	Amend(key string, change func(definition []byte) ([]byte, error)) error
	// AmendOwned changes the definition of a VM on this node. It has no effect once the VM has left its present epoch.
	// Its error is ErrInDoubt if the change may still be committed.
	AmendOwned(key string, change func(definition []byte) ([]byte, error)) error
	// Check returns why AmendOwned would refuse a definition.
	Check(vm string, definition []byte) error
	// CheckDiskMove returns an error if HA VMs cannot move disks.
	CheckDiskMove() error
	// AwaitsNodes reports whether the cluster has shut down, and its nodes are not back yet.
	AwaitsNodes() bool
	// WriterOf returns the cluster's configured writer of a LUN; empty if there is none.
	WriterOf(lun string) string
	// VolumeUsers returns the VMs whose definitions name each volume of a cluster pool.
	VolumeUsers() map[string][]string
	// Lookup and LookupKey return a VM of the cluster.
	Lookup(vm string) (ClusterVM, bool)
	LookupKey(key string) (ClusterVM, bool)
	// SetIdentity changes a VM's identity, apart from its ID.
	SetIdentity(vm string, x vmid.Identity) error
	// TakenBy returns the node that has taken a local VM over while this node was lost, or "".
	TakenBy(id vmid.ID) string
	// PossibleTwins returns the local VMs that are taken, or have the name or the ID of an HA VM.
	PossibleTwins() []*VM
	// GuardArrival begins the migration of a local VM from another node. The function that it returns says why the VM
	// must not run here after all.
	GuardArrival(id vmid.ID, from string) (check func() error)
	// Unowned names the HA VMs that are on no node.
	Unowned() []string
	// HasLostCopy reports whether a VM was recovered from another member that may still have its own copy.
	HasLostCopy(id vmid.ID) bool
	// Remote returns the VMs without HA of the other members, as they have last reported them.
	Remote() []RemoteVM
	// FateOf returns what becomes of a local VM that another node has taken over.
	FateOf(v *VM) Fate
	// HANames returns the names of the HA VMs.
	HANames() []string
	// Renamed returns the HA VMs and the other members' VMs that have former names.
	Renamed() []Renamed
	// ReadNVRAM returns the NVRAM of a VM that no node owns.
	ReadNVRAM(vm string) ([]byte, error)
	// PeekNVRAM reads a VM's NVRAM for a status. It is cheap to repeat and waits only briefly, but may be out of date.
	PeekNVRAM(vm string) ([]byte, error)
	// Claim marks a VM that is still off in an epoch as on, assigned to this node. Unclaim marks it off.
	Claim(key string, epoch uint64) error
	Unclaim(key string) error
	// DropSecondaries waits until none of the present secondaries of a VM on this node can take over.
	DropSecondaries(ctx context.Context, key string) error
	// AdmitLocal fails if a local VM would use capacity that is reserved for failover. with and without
	// are the node's Capacity with and without that VM. localCPUs is LocalCPUs, and itsCPUs the VM's own claim.
	AdmitLocal(vm string, with, without backing.Amounts, localCPUs, itsCPUs cpuclaim.Claim) error
}

// HA manages the VMs that the cluster has placed on this node. The cluster stores their definitions
// and decides whether they run here.
type HA struct {
	manager *Manager

	mu      sync.Mutex
	cluster Cluster  // nil unless the node is a member of one
	pinned  []string // keys; see Manager.Pin

	joined wait.Signal // cluster has changed
}

// SetCluster makes the node a member of a cluster; nil removes it.
func (h *HA) SetCluster(c Cluster) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.cluster = c
	h.joined.Notify()
}

// InCluster reports whether the node is a member of a cluster.
func (h *HA) InCluster() bool { return h.member() != nil }

func (h *HA) member() Cluster {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.cluster
}

// Add creates a stopped HA VM. onStop is called on another goroutine when the VM has stopped by
// itself and will not restart, or with the reason when it cannot be started; see GiveUp. cpu is the
// baseline for a definition that has none.
//
// previous is the VM's epoch before it was assigned to this node. A complete live migration from
// that epoch is adopted, with its own baseline. Any other is canceled: it is partial, or the VM has
// run since.
//
// attach gives the VM its NVRAM. A stopped VM cannot be found before it has returned.
func (h *HA) Add(key, name string, definition []byte, previous uint64, cpu *cpuid.Baseline, onStop func(error), attach func(*VM) error) (*VM, error) {
	m := h.manager
	if v := m.lookupKey(key); v.haState().adopt(previous, onStop) {
		// The VM arrived with the definition in effect, and a change may be pending.
		if err := h.Redefine(v, name, definition); err != nil {
			v.log.Logf(log.LevelError, "VM %s: this node cannot have it as it was changed: %v", name, err)
		}
		if err := attach(v); err != nil {
			h.Destroy(v)
			return nil, err
		}
		return v, nil
	}
	h.CancelIncoming(key, math.MaxUint64)
	h.DiscardStandby(key)
	var v *VM
	err := h.ifFree(key, name, func(tx store.Tx) (err error) {
		v, err = h.create(tx, key, name, definition, &haState{cpu: cpu, onStop: onStop})
		return err
	})
	if err != nil {
		return nil, err
	}
	if err = attach(v); err == nil { // without the lock, since it may wait for a volume
		err = h.ifFree(key, name, func(store.Tx) error {
			h.publish(v)
			return nil
		})
	}
	if err != nil {
		_ = v.machine().Close() // it has never run
		return nil, err
	}
	return v, nil
}

// ifFree calls f under the lock of the settings, unless another VM on this node has the key or the name.
func (h *HA) ifFree(key, name string, f func(store.Tx) error) error {
	m := h.manager
	tx := m.env.Config.Lock()
	defer tx.Unlock()
	if m.lookup(name) != nil || m.lookupKey(key) != nil {
		return fmt.Errorf("VM %s: %w: this node has one of its own", name, ErrExists)
	}
	for _, v := range m.Local() {
		if IsOn(v.machine().State()) && v.Key() == key {
			return fmt.Errorf("VM %s: %w: this node's VM %s has been running since it had that name, or is a copy of it", name, ErrExists, v.Name())
		}
	}
	return f(tx)
}

// publish adds a VM to the node's list. The caller holds the lock of the settings.
func (h *HA) publish(v *VM) {
	m := h.manager
	m.mu.Lock()
	m.clustered = append(slices.Clip(m.clustered), v)
	m.mu.Unlock()
	v.notify()
}

// create returns a VM that cannot be found before publish.
func (h *HA) create(tx store.Tx, key, name string, definition []byte, ha *haState) (*VM, error) {
	m := h.manager
	b, d, err := tx.ParseVM(name, definition)
	if err != nil {
		return nil, err
	}
	v, err := newVM(m, b, d, ha)
	if err != nil {
		return nil, err
	}
	v.SetKey(key)
	v.instances.current.Load().text = definition
	return v, nil
}

// Receive creates the destination of a live migration of an HA VM, which the source owns in an epoch.
func (h *HA) Receive(key, name string, definition []byte, epoch uint64, t *hv.Traits) (*VM, *Incoming, error) {
	if h.member() == nil {
		return nil, nil, errcode.NoCluster.Errorf("this node is in no cluster")
	}
	h.DiscardStandby(key)
	v, err := h.createPublished(key, name, definition, &haState{cpu: t.CPU, from: epoch})
	if err != nil {
		return nil, nil, err
	}
	return h.arrive(v, t)
}

func (h *HA) createPublished(key, name string, definition []byte, ha *haState) (*VM, error) {
	tx := h.manager.env.Config.Lock()
	defer tx.Unlock()
	v, err := h.create(tx, key, name, definition, ha)
	if err == nil {
		h.publish(v)
	}
	return v, err
}

// arrive prepares a new VM to receive its content. On an error it destroys the VM.
func (h *HA) arrive(v *VM, t *hv.Traits) (*VM, *Incoming, error) {
	in, err := v.ReceiveFromPeer(t.Nested)
	if err != nil {
		h.Destroy(v)
		return nil, nil, err
	}
	return v, in, nil
}

// Decided waits for the cluster's decision on a VM of Receive, and reports whether it stays. One
// that Add has adopted stays regardless of later decisions: only the cluster removes it then.
func (h *HA) Decided(v *VM) bool {
	ha := v.ha.Load()
	if c := h.member(); ha == nil || c != nil && c.Decided(v.Key(), ha.from) {
		return !v.state().deleted
	}
	return !ha.abandon()
}

// CancelIncoming ends a live migration to this node that began before an epoch, unless Add has
// adopted the VM.
func (h *HA) CancelIncoming(key string, before uint64) {
	if ha := h.manager.lookupKey(key).haState(); ha != nil && ha.from < before && ha.abandon() {
		h.Destroy(ha.vm)
	}
}

// Redefine replaces the name and the definition of an HA VM.
func (h *HA) Redefine(v *VM, name string, definition []byte) error {
	tx := h.manager.env.Config.Lock()
	defer tx.Unlock()
	if bytes.Equal(v.instances.latest().text, definition) {
		return nil
	}
	b, d, err := tx.ParseVM(name, definition)
	if err != nil {
		return err
	}
	next, err := newInstance(v, b, d)
	if err != nil {
		return err
	}
	next.text = definition
	v.redefine(next)
	return nil
}

// Lease sets the time at which the VM is paused, even if the node hangs. A VM that was paused at the
// end of its last lease resumes.
func (h *HA) Lease(v *VM, t time.Time) {
	ha := v.ha.Load()
	if ha == nil || !ha.adopted() { // a transfer has taken it
		return
	}
	v.instances.setLease(t)
	if time.Now().Before(t) && v.leaseExpired() {
		go ha.ensureRunning()
	}
}

// Run lets the VM run on this node, within its lease. It resumes one that was migrating in or out,
// and starts any other. A start that fails is retried.
func (h *HA) Run(v *VM) {
	if ha := v.ha.Load(); ha != nil {
		ha.finishMigration()
		ha.ensureRunning()
	}
}

// Destroy powers an HA VM off and removes it. When it returns, the VM writes to no disk any more.
// The source of a post-copy migration is removed once the destination has its memory.
func (h *HA) Destroy(v *VM) {
	m := h.manager
	v.update(func(l *lifecycle) { l.deleted = true })
	v.standbyBuffers.Load().release()
	v.backends.sever() // a qcow2 image would wait minutes to write its tables
	v.retire()
	v.destroy()
	for v.instances.held() > 0 { // a run that did not stop in time may still write to a disk
		v.backends.sever()
		time.Sleep(50 * time.Millisecond)
	}
	m.mu.Lock()
	m.clustered, m.standbys = without(m.clustered, v), without(m.standbys, v)
	m.mu.Unlock()
	m.Notify()
}

// without returns a copy of all without v.
func without(all []*VM, v *VM) []*VM {
	return slices.DeleteFunc(slices.Clone(all), func(o *VM) bool { return o == v })
}

// GiveUp destroys a VM whose onStop was called. If the VM has been started since, it stays and the result is false: a
// caller that offers the VM to other nodes must know that it never runs here again.
func (h *HA) GiveUp(v *VM) bool {
	v.op.Lock()
	v.mu.Lock()
	idle := v.ha.Load().idle && !IsOn(v.machine().State())
	v.life.deleted = v.life.deleted || idle
	v.mu.Unlock()
	v.op.Unlock()
	if idle {
		h.Destroy(v)
	}
	return idle
}

// checkReturned keeps a local VM from a cluster volume while nodes that may have its mirror legs are awaited.
func (h *HA) checkReturned(v *VM) error {
	if c := h.member(); c == nil || v.IsHA() || !slices.ContainsFunc(v.Definition().Disks, h.manager.InClusterPool) || !c.AwaitsNodes() {
		return nil
	}
	return fmt.Errorf("VM %s: its cluster volumes are %w: the cluster waits for its nodes to return", v.Name(), clusterpool.ErrUnavailable)
}
