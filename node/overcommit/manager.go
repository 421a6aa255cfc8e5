package overcommit

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/advice"
	"ringo/internal/oplock"
	"ringo/internal/wait"
	"ringo/memory"
	"ringo/memory/budget"
	"ringo/memory/zpool"
	"ringo/node/admission"
	"ringo/node/log"
	"ringo/storage/block"
)

// Env is what the manager needs of its node.
type Env struct {
	Life   context.Context
	Log    *log.Log
	Memory *admission.Controller
	Frames memory.PageAllocator
	// OffHeap, which may be nil, is the runtime that Memory was made with.
	OffHeap *OffHeap
	// FreeFrames is the free memory of the machine, in bytes; nil unless the node is all of its program.
	FreeFrames func() uint64
	Settings   func() Settings
	// Changed is called when a VM begins or ends to wait for memory. It must not block.
	Changed func()
	// RandomEviction evicts random pages of all dynamic VMs all the time, to find faults.
	RandomEviction bool
}

// Settings are the node's settings for dynamic memory.
type Settings struct {
	Node     string
	Swap     string // describes the swap; "" for none
	SwapSAN  bool   // its write cache can be lost while the node runs
	OpenSwap func() (block.Disk, error)
	Unbacked uint64
}

// Manager has the dynamic VMs of a node. Any goroutine may use it.
type Manager struct {
	env     Env
	pool    pool
	store   *zpool.Pool
	swap    swapDevice
	heap    *budget.Account
	records recordFrames
	workers int // of an eviction

	reclaiming atomic.Bool // memory was reclaimed since the balancer last looked
	blind      atomic.Bool // pages of the youngest age were reclaimed since the last scan

	admitting  oplock.Mutex // makes a check and its grant one step
	refreshing sync.Mutex   // keeps an older size of the pool from being stored last

	mu     sync.Mutex         // guards what follows
	guests []*Guest           // replaced, never changed in place
	stop   context.CancelFunc // ends the goroutines, which run while there are guests
}

// storeShare of the memory for VMs may hold compressed pages.
const storeShare = 4

// New makes a manager without VMs.
func New(env Env) *Manager {
	m := &Manager{env: env, heap: env.Memory.Account(admission.VMs), workers: workersFor(runtime.NumCPU())}
	m.pool = pool{frames: env.Frames, physical: env.FreeFrames, lent: env.Memory.Lent(), short: make(chan struct{}, 1)}
	m.store = zpool.New(storeFrames{env.Frames, &m.pool}, env.Memory.Total()/storeShare)
	m.records = recordFrames{env.Frames, cmp.Or(env.OffHeap, &OffHeap{})}
	m.swap.env, m.swap.heap, m.swap.records = &m.env, m.heap, m.records
	return m
}

// list returns the guests, of which some may have no Space yet.
func (m *Manager) list() []*Guest {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.guests
}

// attached returns the guests that have a Space.
func (m *Manager) attached() []*Guest {
	return slices.DeleteFunc(slices.Clone(m.list()), func(g *Guest) bool { return g.space() == nil })
}

func (m *Manager) add(g *Guest) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.guests = append(slices.Clone(m.guests), g)
	if m.stop != nil {
		return
	}
	m.env.Memory.SetLending(true)
	ctx, stop := context.WithCancel(context.Background()) // guests need their pages until they have shut down
	m.stop = stop
	go m.reclaim(ctx)
	go m.balance(ctx)
	go m.scan(ctx)
	if m.env.RandomEviction {
		go m.evictRandomly(ctx)
	}
}

func (m *Manager) remove(g *Guest) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.guests = slices.DeleteFunc(slices.Clone(m.guests), func(x *Guest) bool { return x == g }); len(m.guests) == 0 {
		m.stop()
		m.stop = nil
		m.env.Memory.SetLending(false)
	}
}

// refresh takes the pool's size from admission control.
func (m *Manager) refresh() {
	m.refreshing.Lock()
	defer m.refreshing.Unlock()
	m.records.count.follow()
	m.pool.resize(int64(m.env.Memory.Usage().Free))
}

// reclaimTime is how long a start waits while no memory comes back.
const reclaimTime = 30 * time.Second

// AwaitReservations returns when dynamic VMs have given back all memory that is reserved for others.
// A VM waits for that between its admission and its start.
func (m *Manager) AwaitReservations() error {
	if len(m.list()) == 0 && m.pool.lent.Load() == 0 {
		return nil
	}
	least, since := int64(1<<62), time.Now()
	for {
		m.refresh()
		owed, lent := m.pool.owed(), m.pool.lent.Load()
		switch {
		case owed <= 0:
			return nil
		case lent < least-1<<20: // not owed, which rises with each further start
			least, since = lent, time.Now()
		case time.Since(since) >= reclaimTime:
			why := "their unbacked memory has nowhere to go; add swap or stop one of them"
			if err := m.swap.problem(); err != nil {
				why = advice.Text(err)
			}
			return admission.Lack(fmt.Sprintf("dynamic VMs still hold %s of its reservation: %s", mib(uint64(owed)), why))
		}
		if !wait.Sleep(m.env.Life, 20*time.Millisecond) {
			return context.Cause(m.env.Life)
		}
	}
}

// KeepSwap opens the swap, tries again while that fails, and follows the settings, until the node's
// life ends.
func (m *Manager) KeepSwap() {
	for m.swap.open(); wait.Sleep(m.env.Life, swapCheckTime); {
		m.swap.open()
	}
}

// SwapInfo describes the swap's disk; nil unless it is open.
func (m *Manager) SwapInfo() *block.Info {
	m.swap.mu.Lock()
	defer m.swap.mu.Unlock()
	if m.swap.disk == nil {
		return nil
	}
	return new(m.swap.disk.Info())
}

// ExpectSwap takes the last start's SwapInfo, before KeepSwap. VMs can then be admitted at once.
func (m *Manager) ExpectSwap(info *block.Info) { m.swap.expect(info) }

// Close closes the swap, after all VMs.
func (m *Manager) Close() { m.swap.close() }

// mib is a size for people, rounded up.
func mib(n uint64) string { return fmt.Sprintf("%d MiB", (n+1<<20-1)>>20) }
