package ringdisk

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"ringo/internal/scsiring"
	"ringo/storage/block"
)

var errClaimed = fmt.Errorf("%w: it is a LUN of a SAN", block.ErrGone)

// Fabric has the paths of all cards to Fibre Channel and SAS targets. The LUNs of a target are local disks
// until it is claimed for a SAN. From then on a card sends nothing to them by itself.
type Fabric struct {
	mu      sync.Mutex
	claimed map[uint64]bool    // target ports
	disks   map[unit][]*Disk   // that were found before the claim
	local   map[unit]bool      // LUNs of claimed targets that stay local disks
	paths   map[*Nexus]bool    // true if a SAN may use it
	ports   map[*Card][]uint64 // as each card has last listed them
	runs    map[*Card]*Run     // the run that has listed each card's ports
	shared  map[identity]*Disk // the local disks that any card may have a path to
	changed chan struct{}
}

// unit is a LUN at a target port, by Linux's number.
type unit struct{ target, lun uint64 }

func unitOf(p *scsiring.PathInfo) unit {
	_, target := p.Ports()
	return unit{target, p.LUN}
}

// Nexus is a path to a LUN of a SAN.
type Nexus struct {
	scsiring.PathInfo
	// Queues are the queues to its driver VM.
	Queues []*scsiring.Queue
	// Life ends when the adapter removes the path, or the run ends.
	Life context.Context

	run   *Run
	claim func()
}

// Execute runs a request without data, and waits for its reply.
func (n *Nexus) Execute(op scsiring.Op) *scsiring.Reply {
	return n.run.execute(scsiring.Request{Op: op, Path: n.ID}, nil)
}

// Card returns the name of the path's card.
func (n *Nexus) Card() string { return n.run.card.config.Name }

// Abandoned reports whether the run has ended without a reset of the card.
func (n *Nexus) Abandoned() bool { return n.run.notReset.Load() }

// NewFabric returns a fabric without claims.
func NewFabric() *Fabric {
	return &Fabric{
		claimed: map[uint64]bool{}, disks: map[unit][]*Disk{}, local: map[unit]bool{}, paths: map[*Nexus]bool{},
		ports: map[*Card][]uint64{}, runs: map[*Card]*Run{}, shared: map[identity]*Disk{}, changed: make(chan struct{}),
	}
}

// Claim gives the LUNs of an array's target ports to a SAN, for good. A LUN for whose disk inUse reports
// true stays local, at all of these ports. The other disks fail their requests from now on.
func (f *Fabric) Claim(targets []uint64, inUse func(*Disk) bool) {
	f.mu.Lock()
	known := maps.Clone(f.disks)
	f.mu.Unlock()
	var stay []uint64
	for u, disks := range known {
		if slices.Contains(targets, u.target) && slices.ContainsFunc(disks, func(d *Disk) bool { return !d.Claimed() && inUse(d) }) {
			stay = append(stay, u.lun)
		}
	}

	var gone []*Disk
	f.mu.Lock()
	if slices.ContainsFunc(targets, func(t uint64) bool { return !f.claimed[t] }) {
		go f.Rescan(context.Background())
	}
	for _, target := range targets {
		for _, lun := range stay {
			f.local[unit{target, lun}] = f.local[unit{target, lun}] || !f.claimed[target]
		}
		f.claimed[target] = true
	}
	for u, disks := range f.disks {
		if f.ofSAN(u) {
			gone = append(gone, disks...)
			delete(f.disks, u)
		}
	}
	for n := range f.paths {
		if f.ofSAN(unitOf(&n.PathInfo)) {
			n.claim()
		}
	}
	f.mu.Unlock()
	for _, d := range gone {
		d.giveUp()
	}
}

// ofSAN reports whether a LUN is claimed. The fabric is locked.
func (f *Fabric) ofSAN(u unit) bool { return f.claimed[u.target] && !f.local[u] }

// Local reports whether a LUN of a claimed target port has stayed a local disk.
func (f *Fabric) Local(target, lun uint64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.local[unit{target, lun}]
}

// Paths returns the paths to claimed LUNs, and a channel that is closed when there is a new one.
func (f *Fabric) Paths() (all []*Nexus, changed <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for n, offered := range f.paths {
		if offered && n.Life.Err() == nil {
			all = append(all, n)
		}
	}
	return all, f.changed
}

// Reaches reports whether the card with a name has a path to a LUN at one of these target ports.
func (f *Fabric) Reaches(card string, targets []uint64) bool {
	all, _ := f.Paths()
	return slices.ContainsFunc(all, func(n *Nexus) bool {
		return n.run.card.config.Name == card && slices.Contains(targets, unitOf(&n.PathInfo).target)
	})
}

// Ports returns the WWPNs and SAS addresses of the cards' own ports, in order.
func (f *Fabric) Ports() []uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	all := slices.Concat(slices.Collect(maps.Values(f.ports))...)
	slices.Sort(all)
	return slices.Compact(all)
}

func (f *Fabric) setPorts(r *Run, list []scsiring.PathInfo) {
	if f == nil {
		return
	}
	var ports []uint64
	for _, p := range list {
		if port, _ := p.Ports(); port != 0 {
			ports = append(ports, port)
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.ports[r.card], f.runs[r.card] = ports, r
}

// share returns the disk with the same identity if another card has found one, and otherwise creates it.
func (f *Fabric) share(p *scsiring.PathInfo, id identity, create func() *Disk) (d *Disk, known bool) {
	if f == nil || unitOf(p).target == 0 || strings.Trim(id.wwn, "0") == "" {
		return create(), false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if d, known = f.shared[id]; !known {
		d = create()
		f.shared[id] = d
	}
	return d, known
}

// found records the local disk that a path leads to.
func (f *Fabric) found(p *scsiring.PathInfo, d *Disk) {
	u := unitOf(p)
	if f == nil || u.target == 0 {
		return
	}
	f.mu.Lock()
	late := f.ofSAN(u) // it was claimed during the probe
	if !late && !slices.Contains(f.disks[u], d) && len(f.disks) < maxUnits {
		f.disks[u] = append(f.disks[u], d)
	}
	f.mu.Unlock()
	if late {
		d.giveUp()
	}
}

// maxUnits bounds the record of local disks, since a driver VM can invent target ports.
const maxUnits = 16 * scsiring.MaxPaths

// follow serves a path as a local disk until its LUN is claimed, and then offers it to the SAN.
func (r *Run) follow(present context.Context, info scsiring.PathInfo, probed func()) {
	f, u := r.card.config.Fabric, unitOf(&info)
	if f == nil || u.target == 0 {
		r.serve(present, info, probed)
		return
	}
	local, end := context.WithCancelCause(present)
	defer end(nil)
	n := &Nexus{PathInfo: info, Queues: r.Queues, Life: present, run: r, claim: func() { end(errClaimed) }}
	f.mu.Lock()
	f.paths[n] = false
	claimed := f.ofSAN(u)
	f.mu.Unlock()
	if !claimed {
		r.serve(local, info, probed) // it returns when the path's commands have
		<-local.Done()
	}

	f.mu.Lock()
	if present.Err() == nil {
		r.used.Store(true)
		f.paths[n] = true
		close(f.changed)
		f.changed = make(chan struct{})
	}
	f.mu.Unlock()
	probed()
	<-present.Done()
	f.mu.Lock()
	delete(f.paths, n)
	f.mu.Unlock()
}

// giveUp fails the requests of a disk whose LUN is claimed.
func (d *Disk) giveUp() {
	d.mu.Lock()
	d.claimed = true
	over := d.withdraw(func(*block.Request) bool { return true })
	d.mu.Unlock()
	for _, r := range over {
		r.Finish(errClaimed, false)
	}
}

// Claimed reports whether the disk has become a LUN of a SAN.
func (d *Disk) Claimed() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.claimed
}
