package vm

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/internal/locked"
	hw "ringo/machine"
	"ringo/network/ether"
	vswitch "ringo/network/switch"
	"ringo/node/hostusb"
	"ringo/node/network"
	"ringo/node/storage"
	"ringo/node/storage/san"
	"ringo/storage/block"
	"ringo/storage/clusterpool"
	"ringo/storage/qos"
	"ringo/storage/relocate"
)

// Backends are the disks, switch ports and PCI and USB devices behind a VM's devices.
type Backends struct {
	vm      *VM
	env     *Env
	owner   san.Owner
	volumes clusterVolumes
	usb     atomic.Pointer[hostusb.Assignment] // the last one; it may be closed

	mu       sync.Mutex      // guards the fields below, which describe the last start
	disks    []*block.Handle // in the order of the definition
	opened   *hw.Backends
	limiters map[int]*qos.Limiter // of the disks, by place
	errors   map[int]*errorRecord // likewise
	pending  []*pendingImage      // the disks that wait for the end of a live migration
}

func (s *Backends) init(v *VM, name string) {
	s.vm, s.env, s.owner = v, &v.manager.env, san.Owner{VM: name, HA: v.IsHA(), StaysReserved: v.hasLostCopy}
}

// open opens all backends for one run. During an incoming live migration, the NICs have no link and
// the LUNs stay reserved for the source.
func (s *Backends) open(b *bundle.Bundle, v *bundle.VM) (c *hw.Backends, err error) {
	c = &hw.Backends{}
	defer func() {
		if err != nil {
			err = errors.Join(err, c.Close())
		}
	}()
	l := s.vm.state()
	arriving := l.job == incoming
	s.vm.keeper().chooseKey(arriving && (l.fromPeer || l.kept != nil))
	if err := CheckSavable(v); arriving && err != nil {
		return c, fmt.Errorf("live migration, or a snapshot with memory: %w", err)
	}
	var disks []*block.Handle
	limiters := map[int]*qos.Limiter{}
	records := map[int]*errorRecord{}
	var pending []*pendingImage
	for i := range v.Disks {
		d := &v.Disks[i]
		var disk *block.Handle
		switch {
		case l.kept != nil && needsStorage(d):
			disk, err = l.kept.deferDisk(b, v, i)
		case l.fromPeer && IsSharedImage(*d):
			var p *pendingImage
			if p, err = s.openPending(b, d); err == nil {
				disk, pending = block.NewHandle(p, false, p.Close), append(pending, p)
			}
		default:
			disk, err = s.openDisk(b, v, d, l.fromPeer)
		}
		if err != nil {
			return c, backendProblem(v, "disks", i, err)
		}
		if arriving { // the guest may have started with another backend
			disk = relocate.Emulate(disk)
		}
		disks = append(disks, disk)
		backend, limiter, record := s.diskBackend(v, i, disk)
		c.Disks = append(c.Disks, backend)
		limiters[backend.Place], records[backend.Place] = limiter, record
	}
	if v.CloudInit != nil {
		disk, err := s.openCloudInit(b, v)
		if err != nil {
			return c, v.Problem("cloud-init", bundle.ErrValue, "%v", err)
		}
		c.Disks = append(c.Disks, hw.Disk{Disk: disk, Slot: v.SlotOfCloudInit(), InMemory: true})
	}
	if err := s.openCDROMs(c); err != nil {
		return c, err
	}
	for i := range v.NICs {
		nic, err := s.nicBackend(v, i, arriving)
		if err != nil {
			return c, v.Problem(fmt.Sprintf("nics[%d]", i), bundle.ErrValue, "%v", err)
		}
		c.NICs = append(c.NICs, nic)
	}
	if c.PCI, err = s.vm.manager.claimPCI(v); err != nil {
		return c, err
	}
	if len(v.USB) > 0 {
		c.USB = s.openUSB()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.opened = c
	s.disks = disks
	s.limiters = limiters
	s.errors = records
	s.pending = pending
	return c, nil
}

// diskBackend wraps the open disk i of a definition with its limiter and the record of its errors. A disk without
// limits gets a limiter too, so that limits can be set while the VM runs.
func (s *Backends) diskBackend(v *bundle.VM, i int, disk *block.Handle) (hw.Disk, *qos.Limiter, *errorRecord) {
	d := &v.Disks[i]
	record := &errorRecord{vm: s.vm, place: v.DiskPlace(i)}
	id, _ := bundle.ParseSCSIID(d.SCSIID)
	wwn, _ := hex.DecodeString(d.WWN) // the definition was checked
	backend := hw.Disk{
		Disk: disk, Name: d.Source(), Serial: d.Serial, Bus: hw.Bus(d.Bus), InMemory: d.RAM != 0 || d.Image != "",
		Slot: v.DiskSlot(i), Place: record.place, Address: hw.SCSIAddress(id), Vendor: d.Vendor, Product: d.Product, WWN: wwn,
		Policy: record.policy(d.OnError), TimesOut: timesOut(v, d),
	}
	l := qos.NewLimiter(disk, limitsOf(d))
	backend.Limited = l
	return backend, l, record
}

// nicBackend connects NIC i of a definition to its network.
func (s *Backends) nicBackend(v *bundle.VM, i int, down bool) (hw.NIC, error) {
	nic, err := s.env.Networks.Plug(v, i, down, s.vm.heap, func(p any, stack []byte) {
		// The NIC's device recovers its own panics, and ends the VM.
		s.env.Log.Errorf("VM %s: the port of a NIC has failed, and receives no more frames: %v\n%s", s.vm.Name(), p, stack)
	})
	nic.Model, nic.Slot = hw.Model(v.NICs[i].Model), v.NICSlot(i)
	label := bundle.ParseNICName(v.NICs[i].Name)
	nic.SlotNumber, nic.OnBoardIndex = label.SlotNumber, label.OnBoardIndex
	nic.Bus, nic.Device = label.Bus, label.Device
	return nic, err
}

func (s *Backends) openAsItIs(b *bundle.Bundle, v *bundle.VM, d *bundle.Disk, arriving bool) (*block.Handle, error) {
	if p := s.env.Storage.Pools().ClusterPool(d.Volume); p != nil {
		return s.openClusterVolume(p, b, d, arriving)
	}
	if d.Volume != "" {
		if err := s.vm.keeper().checkLocalVolume(d.Volume); err != nil {
			return nil, err
		}
	}
	if p := s.env.Storage.Pools().SlabPool(d.Volume); p != nil {
		return s.openLocalVolume(p, b, d)
	}
	if d.SAN == "" {
		return s.env.Storage.Open(b, v, d, s.vm.heap)
	}
	lun, err := s.openLUN(d, arriving)
	if err != nil || d.Format != bundle.FormatQcow2 {
		return lun, err
	}
	return storage.OpenQcow2(b, d, lun, s.vm.heap)
}

func (s *Backends) openLUN(d *bundle.Disk, arriving bool) (*block.Handle, error) {
	s.env.SAN.Identify(&s.owner, s.vm.Name(), s.vm.Key())
	if kept := s.vm.state().kept; kept != nil && kept.reservesLUN() {
		return s.env.SAN.ReopenForVM(&s.owner, d)
	}
	return s.env.SAN.OpenForVM(&s.owner, d, arriving)
}

func (s *Backends) openCloudInit(b *bundle.Bundle, v *bundle.VM) (*block.Handle, error) {
	var macs []string
	for i := range v.NICs {
		m, err := network.MACOf(v, i)
		if err != nil {
			return nil, err
		}
		macs = append(macs, m.String())
	}
	return s.env.Storage.CloudInit(b, v, macs)
}

// backendProblem names the entry of the definition whose storage or network cannot be opened. Storage that may
// come back keeps its kind, by which a start is repeated later. Anything else is a bad value. The problem
// keeps a remedy that is attached to err.
func backendProblem(v *bundle.VM, list string, i int, err error) error {
	kind := bundle.ErrValue
	for _, temporary := range []error{san.ErrUnavailable, clusterpool.ErrLocked, clusterpool.ErrUnavailable} {
		if errors.Is(err, temporary) {
			kind = errcode.Restate(temporary, "cannot be opened")
			break
		}
	}
	return advice.KeepRemedy(v.Problem(fmt.Sprintf("%s[%d]", list, i), kind, "%v", err), err)
}

func limitsOf(d *bundle.Disk) qos.Limits {
	return qos.Limits{IOPS: uint64(d.IOPS), Bytes: d.Rate, Burst: cmp.Or(d.Burst, bundle.DefaultBurst)}
}

// forget drops the disks of the last start, which do not match a changed definition.
func (s *Backends) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.opened, s.disks, s.errors = nil, nil, nil
}

// moved records that a disk of the running VM is no longer in the node's memory.
func (s *Backends) moved(i int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.opened.Disks[i].InMemory = false
}

// handles returns the disks of the last start whose definition satisfies which.
func (s *Backends) handles(which func(bundle.Disk) bool) (some []*block.Handle) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, h := range s.disks {
		if which(s.vm.Definition().Disks[i]) {
			some = append(some, h)
		}
	}
	return some
}

// Disk returns disk i of the last start as the guest sees it; nil if there is none.
func (s *Backends) Disk(i int) block.Disk {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i < 0 || i >= len(s.disks) {
		return nil
	}
	return s.disks[i]
}

// DiskSize returns the size of Disk, or 0.
func (s *Backends) DiskSize(i int) uint64 {
	if d := s.Disk(i); d != nil {
		return d.Info().Size
	}
	return 0
}

// DiskCounts counts the guest's requests of one kind since the last start, for each disk; nil
// before the first start.
func (s *Backends) DiskCounts(o block.Op) (all []block.Count) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.disks {
		all = append(all, d.Count(o))
	}
	return all
}

// DiskLatency sums the timed requests of the disks since the last start.
func (s *Backends) DiskLatency() (sum block.Latency) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.disks {
		l := d.Latency()
		sum.Requests, sum.Total = sum.Requests+l.Requests, sum.Total+l.Total
	}
	return sum
}

// TimeRequests has the next n requests of each disk timed.
func (s *Backends) TimeRequests(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.disks {
		d.TimeRequests(n)
	}
}

// NICStats returns the address and the counters of a NIC; ok is false while the VM is stopped.
func (s *Backends) NICStats(i int) (mac ether.MAC, stats vswitch.Stats, ok bool) {
	return s.env.Networks.NICStats(s.vm.Definition(), i)
}

// Throttled is the time for which limits have delayed a VM's disk requests since its last start.
type Throttled struct {
	Limits time.Duration // for iops and rate, summed over its disks
	Shares time.Duration // for its share, summed over the host's disks
}

// Throttled returns the delays of a powered-on VM.
func (s *Backends) Throttled() (t Throttled) {
	limiters := locked.Get(&s.mu, func() map[int]*qos.Limiter { return maps.Clone(s.limiters) })
	for _, l := range limiters {
		t.Limits += l.Throttled()
	}
	t.Shares = s.env.Storage.Throttled(s.vm.Name())
	return t
}

// Waiting returns which disk a powered-on VM waits for, and why; empty if there is none.
func (s *Backends) Waiting() string {
	if !IsOn(s.vm.machine().State()) {
		return ""
	}
	if why := cmp.Or(s.vm.state().kept.waiting(), s.heldRequest()); why != "" {
		return why
	}
	if lun := s.env.SAN.WithoutPath(s.vm.Name()); lun != "" {
		return "waits for its disk " + lun + ": there is no path to the LUN"
	}
	return cmp.Or(s.volumes.waiting(), s.awaitedBackup())
}

// sever fails the requests that cannot be served now, so that the VM can be destroyed.
func (s *Backends) sever() {
	s.env.SAN.Sever(&s.owner)
	s.volumes.each((*clusterpool.Disk).Sever)
}

// flush makes the writes to disks stable.
func flush(disks []*block.Handle) (err error) {
	for _, d := range disks {
		err = errors.Join(err, block.Sync(d))
	}
	return err
}
