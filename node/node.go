package node

import (
	"context"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/bundle"
	"ringo/internal/oplock"
	"ringo/internal/wait"
	"ringo/node/admission"
	"ringo/node/audit"
	"ringo/node/diskmove"
	"ringo/node/drivervm"
	"ringo/node/filevm"
	"ringo/node/health"
	"ringo/node/hostusb"
	"ringo/node/inventory"
	"ringo/node/log"
	"ringo/node/logstore"
	"ringo/node/migration"
	"ringo/node/network"
	"ringo/node/overcommit"
	"ringo/node/rollback"
	"ringo/node/seal"
	"ringo/node/snapshot"
	"ringo/node/storage"
	"ringo/node/storage/hostdisk"
	"ringo/node/storage/san"
	"ringo/node/storage/shares"
	"ringo/node/store"
	"ringo/node/vm"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/unlock"
	"ringo/storage/medium"
)

// Node is one machine and its VMs. Any goroutine may use it and its parts.
type Node struct {
	Log         *log.Log
	StoredLog   *logstore.Store
	Audit       *audit.Log
	Memory      *admission.Controller
	Overcommit  *overcommit.Manager
	Config      *store.Config
	Disks       *hostdisk.Disks
	Pools       *storage.Pools
	Images      *storage.Images
	Backends    *storage.Backends
	SAN         *san.Manager
	Shares      *shares.Manager
	Networks    *network.Manager
	Rollback    *rollback.Guard
	VMs         *vm.Manager
	HA          *vm.HA
	Editor      *vm.Editor
	Snapshots   *snapshot.Manager
	Clones      *snapshot.Clones
	Hibernation *snapshot.Hibernation
	Exports     *snapshot.Exports
	Housekeeper *snapshot.Housekeeper
	Migrations  *migration.Manager
	DiskMoves   *diskmove.Manager
	DriverVMs   *drivervm.Manager
	FileVMs     *filevm.Starter
	USB         *hostusb.Manager
	// HardwareErrors is told of machine checks by whoever runs the node.
	HardwareErrors health.HardwareErrors

	host       Host
	started    time.Time
	life       context.Context // ends when the node begins to power off
	inventory  inventory.Current
	drivers    drivers
	management attachedManagement
	smart      hostdisk.Monitor
	vfErrors   map[string]error           // by PCI address, under the configuration's lock
	syslog     atomic.Pointer[log.Syslog] // nil until there is a server
	goingDown  atomic.Int32               // counts restarts and power-offs in progress

	live            liveState
	settingsLost    atomic.Bool // node.state could not be used at the start
	settingsChanged wait.Signal

	updating         oplock.Mutex // guards the boot disks, and the next three fields
	updated          bool         // an image was written since the start
	wantedOptions    string       // the boot options that were set last; an update gets them
	keySlot          seal.Slot    // what all boot disks of a sealed node should have
	onTrial          atomic.Bool
	slotOverwritten  atomic.Bool                     // the running image is no longer in its slot
	lastOverwritten  atomic.Bool                     // nor is the image that a live update has replaced
	runningImage     atomic.Pointer[medium.Contents] // nil until it has been read from its slot
	nextImage        atomic.Pointer[medium.Contents] // what the next boot tries; nil if nothing was written
	keyInClear       atomic.Bool                     // the key slot of a sealed node is not protected by a TPM
	unequalBootDisks atomic.Pointer[string]          // their names, if they start different images
	trialObstacle    atomic.Pointer[string]          // why the running image has not become the default

	mu      sync.Mutex
	closers []func()
	ownCPU  time.Duration // the most that OwnUse has returned
}

// New makes a node without VMs.
func New(h Host) (*Node, error) {
	if err := h.check(); err != nil {
		return nil, err
	}
	life, end := context.WithCancel(context.Background())
	n := &Node{Log: log.New(), host: h, started: time.Now(), life: life}
	h.HV.Log = n.Log.Infof
	n.StoredLog, n.Audit = logstore.New(n.Log), audit.New(n.Log.Source())
	offHeap := &overcommit.OffHeap{}
	n.Memory = admission.New(h.Memory, func() uint64 { return n.VMs.Held() }, offHeap.Wrap(h.Runtime))
	n.Config = store.New(n.Log)
	n.Networks = network.NewManager(network.Env{Life: life, Log: n.Log, Memory: n.Memory, NICs: h.NICs, Node: n.Config.Node})
	n.Disks = hostdisk.New(h.Disks, &n.inventory)
	if h.Slot != "" {
		n.Disks.BootedWith(h.Boot.Passed, h.Boot.Sealed != nil || bundle.FileIn(h.Boot.Archive, bundle.KeysName) != nil)
	}
	n.Disks.Unseal(h.Boot.Key)
	n.wantedOptions, n.keySlot = h.BootOptions, h.Boot.Slot
	n.keyInClear.Store(h.Boot.Slot.IsClear())
	n.USB = n.newUSB()
	n.smart.ReportsLatency = func(user string) bool {
		pool, ok := strings.CutPrefix(user, "pool ")
		return ok && n.Pools.Manager(pool) != nil
	}
	n.smart.Disks, n.smart.Infof, n.smart.Warnf = n.Disks, n.Log.Infof, n.Log.Warnf
	n.DriverVMs = drivervm.New(drivervm.Config{
		HV: &h.HV, PCI: h.PCI, Log: n.Log, Memory: n.Memory, CPUs: h.GuestCPUs, Silence: h.DriverSilence, HostTime: h.HostTime,
		Services: n.driverServices, PortAdded: func() { go n.addLatePorts() },
	})
	n.drivers.bootPack = sync.OnceValues(n.parseBootPack)
	n.FileVMs = &filevm.Starter{HV: &h.HV, Memory: n.Memory, Pack: n.driverPack}
	n.Pools = storage.NewPools(n.Disks, n.Memory, n.management.tangClient, n.management.restoreSource)
	n.Pools.Level, n.Pools.Vault = n.Level, unlock.NewVault(n.Config)
	n.Pools.LocalEnv = clusterpool.Env{
		CheckEmpty: hostdisk.CheckEmpty, ResyncRate: func() uint64 { return n.Config.Node().ResyncBytes() }, Infof: n.Log.Infof, Warnf: n.Log.Warnf,
		Unlock: n.Pools.UnlockSources(),
	}
	n.Config.HasClusterPool = func(name string) bool { return n.Pools.ClusterPool(name) != nil || n.live.expectsPool(name) }
	n.Images = storage.NewImages(n.Pools, h.HV.Frames, n.Config.Bundle)
	n.Backends = storage.NewBackends(n.Pools, h.HV.Frames, n.management.openBackup)
	dial, dialNAS := h.DialSAN, h.DialSAN
	if dial == nil {
		dial, dialNAS = n.dialer(bundle.RoleStorage), n.Networks.DialNAS
	}
	n.Shares = shares.NewManager(shares.Env{Life: life, Bundle: n.Config.Bundle, Dial: dialNAS, Open: h.OpenShare})
	n.SAN = san.NewManager(san.Env{Life: life, Log: n.Log, Bundle: n.Config.Bundle, Dial: dial, DialNAS: dialNAS})
	n.Overcommit = overcommit.New(overcommit.Env{
		Life: life, Log: n.Log, Memory: n.Memory, Frames: h.HV.Frames, FreeFrames: h.FreeFrames, Settings: n.memorySettings,
		Changed: func() { n.VMs.Notify() }, RandomEviction: h.RandomEviction, OffHeap: offHeap,
	})
	n.VMs = vm.NewManager(vm.Env{
		HV: h.HV, Log: n.Log, Memory: n.Memory, Overcommit: n.Overcommit, Storage: n.Backends, SAN: n.SAN, Shares: n.Shares, Networks: n.Networks, Config: n.Config, PCI: guestPCI{h.PCI, n.DriverVMs},
		RemoteUsers: n.management.remoteUsers, CPUs: h.GuestCPUs,
		USB: n.USB, Life: life, EndLife: end, StoreEject: func(v *vm.VM, drive int) error { return n.Editor.StoreEject(v, drive) },
	})
	n.Log.IdentifyVMs(n.VMs.KnownID)
	n.HA = n.VMs.HA()
	n.Editor = &vm.Editor{VMs: n.VMs, Check: n.check, Extend: n.extend, Applied: n.applied}
	n.Rollback = rollback.New(rollback.Env{
		Life: life, Log: n.Log, Networks: n.Networks, Config: n.Config, Edit: n.Editor.Change, Contacts: n.management.contacts,
	})
	n.Snapshots = snapshot.New(snapshot.Env{Log: n.Log, Config: n.Config, VMs: n.VMs, Editor: n.Editor, Pools: n.Pools, Heap: n.Memory.Account(admission.VMs)})
	n.Clones = snapshot.NewClones(n.Snapshots)
	n.Hibernation = snapshot.NewHibernation(n.Snapshots)
	n.Exports = snapshot.NewExports(n.Snapshots)
	n.Housekeeper = snapshot.NewHousekeeper(n.Snapshots)
	n.VMs.SetSavedStates(n.Hibernation)
	n.Editor.HasSnapshots = n.Snapshots.MayExist
	n.Migrations = migration.New(migration.Env{
		Life: life, Log: n.Log, Config: n.Config, VMs: n.VMs, Editor: n.Editor, Pools: n.Pools, Storage: n.Backends,
		Snapshots: n.Snapshots, Heap: n.Memory.Account(admission.VMs),
	})
	n.DiskMoves = &diskmove.Manager{
		Log: n.Log, Config: n.Config, VMs: n.VMs, Editor: n.Editor, Pools: n.Pools, Disks: n.Disks, Snapshots: n.Snapshots,
	}
	return n, nil
}

func (n *Node) dialer(role bundle.Role) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		return n.Networks.Dial(ctx, role, network, address)
	}
}

// ConsoleNeedsLogin reports whether the consoles ask for a login. A node with keys also asks if it has lost its
// settings, since those may have demanded it.
func (n *Node) ConsoleNeedsLogin() bool {
	if n.Config.Node().Console.Login {
		return true
	}
	return n.settingsLost.Load() && n.Config.Bundle().Keys() != nil
}

// WatchSettings fires after a change of ringo.yaml has taken effect.
func (n *Node) WatchSettings() *wait.Watch { return n.settingsChanged.Watch() }

// Uptime is how long ago the node was made.
func (n *Node) Uptime() time.Duration { return time.Since(n.started) }

// TSCHz is the frequency of the ticks in hv.Stats.
func (n *Node) TSCHz() uint64 { return n.host.HV.TSCHz }

// NoBackend returns why VMs cannot run on this machine, or nil.
func (n *Node) NoBackend() error { return n.host.HV.NoBackend }

// Autostart starts the VMs that have autostart, and returns when it is through.
func (n *Node) Autostart() {
	defer n.Log.Recover("the start of the VMs")
	if n.VMs.First() == nil {
		return
	}
	// Two records tell of VMs that the node has given away: its store, and its cluster log, which
	// may lie in any pool.
	if n.Config.Store().Err() != nil && n.Pools.AnyUnreadable() {
		n.Log.Errorf("no VM starts by itself: neither the settings nor a pool can be read, so the node cannot tell which VMs of its bundle run elsewhere by now; start by hand those that do not")
		return
	}
	// Most guests read the time of day only when they boot.
	if err := n.Networks.AwaitTime(); err != nil {
		n.Log.Warnf("the VMs start although the node's clock may be wrong: %v", err)
	}
	n.VMs.Autostart()
}
