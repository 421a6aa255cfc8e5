package hba

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"ringo/api/errcode"
	"ringo/drivers/scsi/ringdisk"
	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/scsi"
)

// Adapters are the host bus adapters of a node. Any goroutine may use them.
type Adapters struct {
	// Fabric goes to each ringdisk.Card.
	Fabric *ringdisk.Fabric

	mu         sync.Mutex
	lost       map[route]*loss
	registries map[unit]*Registry // that are open
}

// route is a LUN with the two ports of a path to it.
type route struct {
	portal string
	lun    uint16
}

// unit is a LUN by the name of its SAN.
type unit struct {
	san string
	lun uint16
}

// loss records that writes were lost on a route.
type loss struct {
	target  uint64
	lasting bool // the card was not reset, and may still send them
}

// New returns the adapters of a node whose driver VMs have not started yet.
func New() *Adapters {
	return &Adapters{Fabric: ringdisk.NewFabric(), lost: map[route]*loss{}, registries: map[unit]*Registry{}}
}

// Config names a LUN.
type Config struct {
	SAN     string   // the array's name on this node
	Targets []uint64 // the WWPNs or SAS addresses of its ports, which the Fabric has claimed
	LUN     uint16
	Log     func(format string, args ...any) // may be nil
	// Aborts is shared by all openings of the LUN on this node. It may be nil.
	Aborts *block.AbortRecord
}

// ErrLocal says that a LUN cannot be opened, since the node uses it as a disk of its own.
var ErrLocal = errcode.Conflict.New("this node uses the LUN as a local disk", "")

// Transient reports whether Open may succeed later, with the same configuration, after an error.
func Transient(err error) bool { return !errors.Is(err, ErrLocal) && !errors.Is(err, scsi.ErrNoLUN) }

// Disk is a LUN with one writer.
type Disk struct {
	*scsi.Disk
	transport *transport
}

// Registry is a LUN to which many nodes write at once.
type Registry struct {
	*scsi.Registry
	transport *transport
	closed    func()
}

// Open returns a LUN when one path is up. ctx bounds only the opening.
func (a *Adapters) Open(ctx context.Context, c Config) (*Disk, error) {
	t, lun, err := a.newTransport(ctx, c, false)
	if err != nil {
		return nil, err
	}
	d, err := scsi.Open(ctx, lun)
	if err != nil {
		return nil, err
	}
	t.follow(d.SetPortals)
	return &Disk{d, t}, nil
}

// OpenRegistry opens a LUN that many nodes write at once.
func (a *Adapters) OpenRegistry(ctx context.Context, c Config) (*Registry, error) {
	t, lun, err := a.newTransport(ctx, c, true)
	if err != nil {
		return nil, err
	}
	inner, err := scsi.OpenRegistry(ctx, lun)
	if err != nil {
		return nil, err
	}
	t.follow(inner.SetPortals)
	r, u := &Registry{Registry: inner, transport: t}, unit{c.SAN, c.LUN}
	r.closed = func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		if a.registries[u] == r {
			delete(a.registries, u)
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.registries[u] = r
	return r, nil
}

// OpenSecond returns an independent Registry of a LUN that is open as one and idle, as the fencing probe
// needs it. A path has only one registration, so the first gives a path up until the second is closed.
func (a *Adapters) OpenSecond(ctx context.Context, c Config) (*Registry, error) {
	a.mu.Lock()
	first := a.registries[unit{c.SAN, c.LUN}]
	a.mu.Unlock()
	if first == nil {
		return nil, errors.New("the LUN is not open")
	}
	t, lun, err := a.newTransport(ctx, c, true)
	if err != nil {
		return nil, err
	}
	portal, err := first.lend(ctx)
	giveBack := func() { first.transport.setLent("") }
	var inner *scsi.Registry
	lun.Portals = []string{portal}
	if err == nil {
		inner, err = scsi.OpenRegistry(ctx, lun)
	}
	if err != nil {
		giveBack()
		return nil, err
	}
	return &Registry{inner, t, giveBack}, nil
}

// lend unregisters and closes one of at least two usable paths, and returns its portal.
func (r *Registry) lend(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, scsi.RegistryTimeouts.Connect)
	defer cancel()
	for {
		usable := slices.DeleteFunc(r.Registry.Paths(), func(p block.Path) bool { return p.State != "active" && p.State != "slower" })
		if len(usable) >= 2 {
			portal := usable[len(usable)-1].Portal
			l := r.transport.setLent(portal)
			err := l.session.Unregister()
			l.session.End(errLent)
			<-l.drained
			return portal, err
		}
		if !wait.Sleep(ctx, 50*time.Millisecond) {
			return "", errcode.Conflict.Errorf("the fencing probe needs two usable paths to the LUN, and this node has %d", len(usable))
		}
	}
}

// Close implements block.Disk.
func (d *Disk) Close() error {
	d.transport.stop()
	return d.Disk.Close()
}

// Close implements block.Disk. The registrations stay.
func (r *Registry) Close() error {
	r.transport.stop()
	err := r.Registry.Close()
	r.closed()
	return err
}

// Paths returns the multipath status, with an entry for each target port that no adapter has seen.
func (d *Disk) Paths() []block.Path { return append(d.Disk.Paths(), d.transport.unseen()...) }

// Paths lists the paths, including configured targets that no adapter sees.
func (r *Registry) Paths() []block.Path { return append(r.Registry.Paths(), r.transport.unseen()...) }

// SetTargets opens paths to new target ports. A path to any other is closed once one of these works.
func (d *Disk) SetTargets(targets []uint64) error { return d.transport.setTargets(targets) }

// SetTargets changes the target ports; see Disk.SetTargets.
func (r *Registry) SetTargets(targets []uint64) error { return r.transport.setTargets(targets) }
