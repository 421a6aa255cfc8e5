package localpool

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"maps"
	"net"
	"slices"
	"sync"

	"ringo/internal/oplock"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/state"
)

// Env is what a local pool needs of its node.
type Env struct {
	// Manager is the environment of the pool's Manager. The pool itself sets Node, Cluster, Log, Open, Dial,
	// CheckRoom and CommitTime.
	Manager clusterpool.Env
	// Headers returns the pool headers of all disks and partitions of the machine.
	Headers func() []slab.Header
	// Open opens the disk whose header has the given ID. If id is 0, it opens the disk with the given name.
	Open func(name string, id catalog.ID) (Disk, error)
	// Branched is called when Pool.Branch has changed. It must not block, and may be nil.
	Branched func(*Pool)
}

// Disk is an open disk or partition.
type Disk struct {
	block.Disk
	Name   string // such as nvme0n1
	Stable string // a name that does not depend on the other disks; may be empty
}

// Pool is an open local pool. Any goroutine may use it.
type Pool struct {
	// Manager manages this pool and no other.
	Manager *clusterpool.Manager

	env    Env
	name   string
	secret uint64 // random; the headers have it instead of a cluster's ID
	log    log
	life   context.Context
	end    context.CancelFunc

	mu      sync.Mutex // protects the maps
	members map[catalog.ID]*member
	locks   map[catalog.ID]*oplock.Mutex // held while a disk is attached
}

// New returns a pool without disks. Its Manager creates it, or adopts it from the labels of its slabs.
func New(env Env, name string) *Pool {
	var secret [8]byte
	rand.Read(secret[:])
	p := newPool(env, name, binary.LittleEndian.Uint64(secret[:]), record{Catalog: catalog.New()}, state.NewMirror(nil, 0))
	p.start()
	return p
}

func newPool(env Env, name string, secret uint64, r record, mirror *state.Mirror) *Pool {
	p := &Pool{env: env, name: name, secret: secret, members: map[catalog.ID]*member{}, locks: map[catalog.ID]*oplock.Mutex{}}
	p.log = log{pool: p, mirror: mirror, record: r, newer: make(chan struct{})}
	p.life, p.end = context.WithCancel(context.Background())
	return p
}

func (p *Pool) start() {
	env := p.env.Manager
	env.Node = catalog.LocalNode
	env.Cluster = p.secret
	env.Log = &p.log
	env.Open = p.open
	env.CheckRoom = p.log.checkRoom
	env.CommitTime = p.log.commitTime
	env.Dial = func(context.Context, string) (net.Conn, error) { return nil, errors.ErrUnsupported }
	p.Manager = clusterpool.NewManager(env)
}

// Name returns the pool's name.
func (p *Pool) Name() string { return p.name }

// ID returns the ID by which ringo.yaml names the pool. IDOf gives the same for each of its disks.
func (p *Pool) ID() string { return idOf(p.secret) }

// Branch identifies the set of disks that have the latest catalog. The node stores it and passes it to the next Open,
// which then recognizes an outdated disk.
func (p *Pool) Branch() uint64 { return p.log.mirror.Branch() }

// RaiseCopies raises the pool's number of copies. Volumes that had the pool's old number get the new one.
func (p *Pool) RaiseCopies(ctx context.Context, copies int) error {
	return p.log.change(ctx, func(r *record) error {
		if r.pool() == nil {
			return errClosed
		}
		return r.Catalog.RaiseCopies(p.name, copies)
	})
}

// Close gives the disks back. Volumes that are still open fail their requests, as after a power cut.
func (p *Pool) Close() (err error) {
	p.mu.Lock()
	p.end()
	members := slices.Collect(maps.Values(p.members))
	p.mu.Unlock()
	// Wait for a change that is being stored: a disk that was closed in the middle would count as outdated.
	p.log.settle(func() {
		for _, m := range members {
			m.abort()
		}
	})
	if p.Manager != nil {
		p.Manager.Close()
	}
	for _, m := range members {
		err = errors.Join(err, m.close())
	}
	return err
}

// lockMember keeps others from attaching a disk until unlock is called. It returns the disk's member, which may be nil.
func (p *Pool) lockMember(id catalog.ID) (_ *member, unlock func()) {
	p.mu.Lock()
	if p.locks[id] == nil {
		p.locks[id] = new(oplock.Mutex)
	}
	l := p.locks[id]
	p.mu.Unlock()
	l.Lock()
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.members[id], l.Unlock
}

// addMember enters a member and starts probing it. It reports false if the pool is closed.
func (p *Pool) addMember(m *member) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.life.Err() != nil {
		return false
	}
	p.members[m.id] = m
	go m.probe(p.life)
	return true
}

// unreachable lists the disks that do not have the latest catalog.
func (p *Pool) unreachable() (ids []catalog.ID) {
	s, _ := p.log.State()
	p.mu.Lock()
	defer p.mu.Unlock()
	for id := range s.LUNs {
		if m := p.members[id]; m == nil || m.lost.Load() {
			ids = append(ids, id)
		}
	}
	return ids
}
