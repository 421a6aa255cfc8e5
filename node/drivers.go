package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/boot/driverpack"
	"ringo/internal/passthrough"
	"ringo/internal/wait"
	"ringo/node/drivervm"
	"ringo/node/health"
	"ringo/node/inventory"
	"ringo/node/log"
	"ringo/node/network"
	"ringo/node/storage/hostdisk"
	"ringo/node/store"
	"ringo/storage/block"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/localpool"
)

const (
	// DriverWait is how long a node's start waits for driver VMs and the disks that ringo.yaml names.
	DriverWait = 3 * time.Minute
	// inDriverVM follows the name of Linux's driver in lists.
	inDriverVM = " (driver VM)"
	driverPoll = 100 * time.Millisecond
	// driverShutdown is how long RAID controllers may take to flush their caches; megaraid_sas allows 180 s.
	driverShutdown = 200 * time.Second
)

// drivers is the state of the node's start as far as driver VMs go.
type drivers struct {
	// bootPack parses the pack that the boot loader has passed, once.
	bootPack func() (*driverpack.Pack, error)
	// volumePack is that of node.drivers, once the start has read it.
	volumePack atomic.Pointer[driverpack.Pack]
	began      time.Time
	// The configuration's lock guards these after Load.
	ports  []*drivervm.Port // that the networks have
	loaded bool

	mu sync.Mutex
	// held are the disks that were found while driver VMs start. They are named in the order of their VMs,
	// not of their arrival. It is nil at other times.
	held map[*drivervm.VM][]block.Disk
}

// startStateDrivers starts the storage controllers' driver VMs if node.state may be behind one. The
// stored settings are not known yet, so these follow the bundle alone.
func (n *Node) startStateDrivers(b *bundle.Bundle) {
	state := b.Node.State
	if state == "" || n.host.DriverPack == nil {
		return
	}
	if n.hasDisk(state) && !strings.HasPrefix(state, "sd") { // sda may mean another disk until all are known
		return
	}
	plan := n.driverPlan(b)
	plan.StorageOnly = true
	n.startDrivers(plan, []string{state})
}

// StartDriverVMs starts the driver VMs that do not run yet, and waits for their ports and for the disks
// that a bundle names. Load calls it; call it before Load, with nil, to learn the devices of a node that
// has no bundle.
func (n *Node) StartDriverVMs(b *bundle.Bundle) {
	n.awaitDriverVMs(b)
	n.addPorts(nil) // Networks.Load restores their names
}

func (n *Node) awaitDriverVMs(b *bundle.Bundle) {
	plan := n.driverPlan(b)
	if b != nil && plan.Pack == nil && b.Node.Drivers != "" {
		var err error
		if plan.Pack, err = n.packOfVolume(b); err != nil {
			plan.NoPack = fmt.Sprintf("node.drivers: %s: %v", b.Node.Drivers, err)
			n.Log.Errorf("%s", plan.NoPack)
		}
		n.drivers.volumePack.Store(plan.Pack)
	}
	disks := n.live.withoutMissing(awaitedDisks(b)...)
	n.startDrivers(plan, slices.Clone(disks))
	n.awaitUSBDisks(disks...)
}

// awaitedDisks returns the disks and local pools of a bundle, by the names that hasDisk takes.
func awaitedDisks(b *bundle.Bundle) []string {
	disks := namedDisks(b)
	for i := 0; b != nil && i < len(b.Pools); i++ {
		if p := b.Pools[i]; p.ID != "" {
			disks = append(disks, localPoolPrefix+p.ID)
		}
	}
	return disks
}

// localPoolPrefix and an ID stand for the disks of a local pool.
const localPoolPrefix = "pool "

// hasDisk reports whether the node has a disk, all disks of a mirrored node.state, or a disk of a local pool.
func (n *Node) hasDisk(name string) bool {
	if id, ok := strings.CutPrefix(name, localPoolPrefix); ok {
		return slices.ContainsFunc(n.Disks.SlabHeaders(), func(h slab.Header) bool { return localpool.IDOf(&h) == id })
	}
	if store.IsMirrorName(name) {
		return store.HasWholeMirror(n.Disks, name)
	}
	_, err := n.Disks.Find(name)
	return err == nil
}

func (n *Node) driverPlan(b *bundle.Bundle) (plan drivervm.Plan) {
	if b != nil {
		plan.Choice = func(d passthrough.Device) drivervm.Choice {
			if c := b.Node.PCIFor(d.Address, d.Vendor, d.Product); c.Reserves() {
				return drivervm.Choice{Skip: c.Use != bundle.UseDriverVM, Memory: c.Memory, VCPUs: c.VCPUs}
			}
			return drivervm.Choice{}
		}
	}
	var err error
	if plan.Pack, err = n.drivers.bootPack(); errors.Is(err, errNoPack) {
		plan.NoPack = "the node has no driver pack; append ringo.drivers to the bundle, or set node.drivers"
	} else {
		plan.NoPack = fmt.Sprint(err)
	}
	return plan
}

var errNoPack = errors.New("the node has none")

func (n *Node) parseBootPack() (*driverpack.Pack, error) {
	if n.host.DriverPack == nil {
		return nil, errNoPack
	}
	pack, err := driverpack.Parse(n.host.DriverPack)
	if err != nil {
		n.Log.Errorf("%v", err)
	}
	return pack, err
}

// driverPack returns the pack with which the node has started.
func (n *Node) driverPack() (*driverpack.Pack, error) {
	if pack := n.drivers.volumePack.Load(); pack != nil {
		return pack, nil
	}
	return n.drivers.bootPack()
}

// packOfVolume reads the pack in node.drivers. Its pool opens before the others, which may need the pack.
func (n *Node) packOfVolume(b *bundle.Bundle) (*driverpack.Pack, error) {
	pool, _, _ := strings.Cut(b.Node.Drivers, "/")
	_ = n.Pools.Apply(slices.DeleteFunc(slices.Clone(b.Pools), func(p bundle.Pool) bool { return p.Name != pool })) // Volume returns its error
	store, name, err := n.Pools.Volume(b.Node.Drivers)
	if err != nil {
		return nil, err
	}
	volume, err := store.Volume(name)
	if err != nil {
		return nil, err
	}
	defer volume.Close()
	size := volume.Info().Size
	if size > driverpack.MaxSize {
		return nil, errcode.Invalid.Errorf("it has %d MiB, and a driver pack has at most %d", size>>20, driverpack.MaxSize>>20)
	}
	data := make([]byte, size)
	if err := block.ReadAt(volume, data, 0); err != nil {
		return nil, err
	}
	_, pack := driverpack.Split(data)
	return driverpack.Parse(pack)
}

// namedDisks returns the host's disks that a bundle names.
func namedDisks(b *bundle.Bundle) (names []string) {
	if b == nil {
		return nil
	}
	if s := b.Node.Swap; s != nil {
		names = append(names, s.Device)
	}
	for _, p := range b.Pools {
		names = append(names, p.Device)
	}
	for i := range b.VMs {
		for _, d := range b.VMs[i].DisksAndMedia() {
			names = append(names, d.Device)
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

// startDrivers starts driver VMs. It waits until they are up and the disks are there, or DriverWait has
// passed in vain; longer if a missing disk's controller may still be starting.
// Meanwhile it shows what it waits for, and the log's warnings.
func (n *Node) startDrivers(plan drivervm.Plan, disks []string) {
	d := &n.drivers
	d.mu.Lock()
	d.held = map[*drivervm.VM][]block.Disk{}
	d.mu.Unlock()
	defer n.addHeldDisks()
	n.DriverVMs.Start(plan)
	if d.began.IsZero() {
		d.began = time.Now()
	}
	if !slices.ContainsFunc(n.DriverVMs.VMs(), (*drivervm.VM).HasStorage) {
		disks = nil
	}
	var shown string
	var seen uint64
	for {
		var awaited []string
		starting := n.awaitedDriverVMs()
		for _, v := range starting {
			awaited = append(awaited, v.Name)
		}
		if awaited == nil {
			n.addHeldDisks()
			n.USB.UpdateDisks()
		}
		disks = slices.DeleteFunc(disks, n.hasDisk)
		what := strings.Join(append(awaited, disks...), ", ")
		if what == "" {
			d.began = time.Time{} // a slow controller does not shorten the wait for NICs
			return
		}
		limit := DriverWait
		if len(disks) > 0 && slices.ContainsFunc(starting, (*drivervm.VM).HasStorage) {
			limit = drivervm.StartLimit
		}
		left := limit - time.Since(d.began)
		if show := n.host.Progress; show != nil {
			for _, e := range n.Log.Since(seen) {
				seen = e.Seq + 1
				if e.Level >= log.LevelWarn && shown != "" {
					show(e.Text)
				}
			}
			if what != shown {
				show(fmt.Sprintf("waiting up to %v for %s", left.Round(time.Second), what))
				shown = what
			}
		}
		if left < 0 || !wait.Sleep(n.life, driverPoll) {
			n.Log.Errorf("after %v the node starts without %s", limit, what)
			return
		}
	}
}

// awaitedDriverVMs returns those that the start still waits for. A live restart has handed the ports over, and its guests'
// disks should not wait for a NIC.
func (n *Node) awaitedDriverVMs() []*drivervm.VM {
	return slices.DeleteFunc(n.DriverVMs.Starting(), func(v *drivervm.VM) bool { return n.live.reopening.Load() && !v.HasStorage() })
}

// driverServices serves the disks of a VM with a storage controller.
func (n *Node) driverServices(v *drivervm.VM) []drivervm.Service {
	if !v.HasStorage() {
		return nil
	}
	return []drivervm.Service{drivervm.NewDisks(v, n.SAN.HBAs.Fabric, func(disk block.Disk) {
		d := &n.drivers
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.held != nil {
			d.held[v] = append(d.held[v], disk)
		} else {
			n.addDisk(v, disk)
		}
	})}
}

func (n *Node) addHeldDisks() {
	d := &n.drivers
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, v := range n.DriverVMs.VMs() {
		for _, disk := range d.held[v] {
			n.addDisk(v, disk)
		}
	}
	d.held = nil
}

func (n *Node) addDisk(v *drivervm.VM, disk block.Disk) {
	driver, i := v.StorageDriver(), disk.Info()
	name := n.Disks.Add(hostdisk.Disk{Driver: driver + inDriverVM, PCI: v.Devices[0].Address, Disk: disk})
	n.Log.Infof("disk %s: %q, serial number %q, %d MiB, driver %s in %s", name, i.Model, i.Serial, i.Size>>20, driver, v.Name)
}

// addPorts gives the networks the driver VMs' new ports.
func (n *Node) addPorts(records []inventory.Name) (added bool) {
	for _, p := range n.DriverVMs.Ports() {
		if !slices.Contains(n.drivers.ports, p) {
			n.addPort(p, records)
			added = true
		}
	}
	return added
}

func (n *Node) addPort(p *drivervm.Port, records []inventory.Name) {
	n.drivers.ports = append(n.drivers.ports, p)
	name := n.Networks.AddNIC(network.NIC{Driver: p.Driver + inDriverVM, PCI: p.PCI(), MAC: p.MAC, Link: p}, records)
	n.Log.Infof("NIC %s: address %v, driver %s in %s", name, p.MAC, p.Driver, p.VM.Name)
}

// describePorts returns the driver VMs' ports that the networks have, in their order.
func (n *Node) describePorts() (all []drivervm.KeptPort) {
	for _, nic := range n.Networks.NICs() {
		if p, ok := nic.Link.(*drivervm.Port); ok {
			all = append(all, p.Describe())
		}
	}
	return all
}

// addLatePorts adds the ports that appear after Load.
func (n *Node) addLatePorts() {
	defer n.Log.Recover("a new NIC")
	tx := n.Config.Lock()
	defer tx.Unlock()
	if n.drivers.loaded && n.addPorts(n.inventory.Get().NICs) {
		n.trackDevices(tx)
		n.VMs.Notify()
	}
}

// HeartbeatProblems is for a member of a cluster. It reports if all its heartbeats cross one driver VM,
// whose restart may outlast the node's lease.
func (n *Node) HeartbeatProblems() []health.Problem {
	var only *drivervm.VM
	for _, c := range n.Networks.UplinksFor(bundle.RoleHeartbeat) {
		p, ok := c.Link.(*drivervm.Port)
		if !ok || only != nil && only != p.VM {
			return nil
		}
		only = p.VM
	}
	if only == nil {
		return nil
	}
	return []health.Problem{health.Warningf(health.DriverVM, "", "all heartbeats cross %s, so its restart would fail this node's HA VMs over; add an uplink on another card", only.Name)}
}

func (n *Node) stopDriverVMs() {
	ctx, cancel := context.WithTimeout(context.Background(), driverShutdown)
	defer cancel()
	n.DriverVMs.Close(ctx)
}
