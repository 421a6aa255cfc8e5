package hba

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"ringo/api/errcode"
	"ringo/drivers/scsi/ringdisk"
	"ringo/internal/scsiring"
	"ringo/storage/block"
	"ringo/storage/scsi"
)

// minTransfer has room for the list of a LUN's reservation keys.
const minTransfer = 16 << 10

var (
	errNoPath   = errors.New("the adapter does not have this path")
	errUnseen   = errors.New("no adapter sees the LUN at this port; check the zoning and the array's host mapping")
	errLent     = errors.New("the fencing probe has this path")
	errNotReset = errors.New("an adapter that could not be reset may still send old writes; restart the node")
)

// transport implements scsi.Transport for one opening of a LUN.
type transport struct {
	*Adapters
	config   Config
	registry bool
	stop     func()

	changing   sync.Mutex // orders the calls of setPortals
	setPortals func([]string) error

	// The adapters' lock guards these.
	targets []uint64
	seen    map[string]uint64 // the target port of each portal so far
	links   map[string]*link  // the last one of each portal
	lent    string
}

func (a *Adapters) newTransport(ctx context.Context, c Config, registry bool) (*transport, scsi.Config, error) {
	if c.Log == nil {
		c.Log = func(string, ...any) {}
	}
	t := &transport{Adapters: a, config: c, registry: registry, stop: func() {}, targets: c.Targets, seen: map[string]uint64{}, links: map[string]*link{}}
	lun := scsi.Config{Name: fmt.Sprintf("LUN %s/%d", c.SAN, c.LUN), Transport: t, LUN: c.LUN, Log: c.Log, Aborts: c.Aborts}
	for _, target := range c.Targets {
		if a.Fabric.Local(target, uint64(c.LUN)) || a.Fabric.Local(target, uint64(c.LUN)|flat) {
			return nil, lun, ErrLocal
		}
	}
	if portals, _ := t.portals(); len(portals) == 0 {
		a.Fabric.Rescan(ctx)
	} else if len(t.unseen()) > 0 {
		go a.Fabric.Rescan(context.Background())
	}
	for r, l := range t.losses() {
		t.seen[r.portal], lun.Stale = l.target, append(lun.Stale, r.portal)
	}
	if lun.Portals, _ = t.portals(); len(lun.Portals) == 0 {
		return nil, lun, errcode.Conflict.Errorf("no adapter sees it at any of the SAN's ports; check the zoning and the array's host mapping")
	}
	return t, lun, nil
}

// flat is in Linux's number of a LUN that the target lists by the flat space method.
const flat = 0x4000

// portalOf names a path by its two ports. An adapter without an address of its own has its card's name;
// QEMU's reports the target's.
func portalOf(n *ringdisk.Nexus) string {
	initiator, target := n.Ports()
	if initiator == 0 || initiator == target {
		return fmt.Sprintf("%s-%016x", n.Card(), target)
	}
	return fmt.Sprintf("%016x-%016x", initiator, target)
}

// present returns the adapters' paths to a LUN with this number, at any target.
func (t *transport) present() ([]*ringdisk.Nexus, <-chan struct{}) {
	all, changed := t.Fabric.Paths()
	return slices.DeleteFunc(all, func(n *ringdisk.Nexus) bool { return n.LUN&^flat != uint64(t.config.LUN) }), changed
}

// portals returns the paths to the target ports that have been present at any time.
func (t *transport) portals() (all []string, changed <-chan struct{}) {
	present, changed := t.present()
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.seen, func(_ string, target uint64) bool { return !slices.Contains(t.targets, target) })
	for _, n := range present {
		if _, target := n.Ports(); slices.Contains(t.targets, target) && len(t.seen) < maxPaths {
			t.seen[portalOf(n)] = target
		}
	}
	return slices.Sorted(maps.Keys(t.seen)), changed
}

// maxPaths bounds the paths of a LUN, since a driver VM can invent ports.
const maxPaths = 64

// follow gives the LUN each new path, until stop is called.
func (t *transport) follow(setPortals func([]string) error) {
	ctx, stop := context.WithCancel(context.Background())
	t.setPortals, t.stop = setPortals, stop
	go func() {
		for logged := false; ; {
			changed, err := t.update()
			if err != nil && !logged {
				logged = true
				t.config.Log("LUN %s/%d gets no new path: %v", t.config.SAN, t.config.LUN, err)
			}
			select {
			case <-ctx.Done():
				return
			case <-changed:
			}
		}
	}()
}

func (t *transport) update() (<-chan struct{}, error) {
	t.changing.Lock()
	defer t.changing.Unlock()
	portals, changed := t.portals()
	if t.setPortals == nil {
		return changed, nil
	}
	return changed, t.setPortals(portals)
}

func (t *transport) setTargets(targets []uint64) error {
	t.mu.Lock()
	t.targets = targets
	t.mu.Unlock()
	_, err := t.update()
	return err
}

func (t *transport) unseen() (all []block.Path) {
	t.mu.Lock()
	defer t.mu.Unlock()
	seen := slices.Collect(maps.Values(t.seen))
	for _, target := range t.targets {
		if !slices.Contains(seen, target) {
			all = append(all, block.Path{Portal: fmt.Sprintf("%016x", target), State: "down", Why: errUnseen.Error()})
		}
	}
	return all
}

// setLent keeps a path closed, and returns its last link.
func (t *transport) setLent(portal string) *link {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lent = portal
	return t.links[portal]
}

func (t *transport) Connect(ctx context.Context, _ int, portal string) (scsi.Link, error) {
	present, _ := t.present()
	i := slices.IndexFunc(present, func(n *ringdisk.Nexus) bool { return portalOf(n) == portal })
	t.mu.Lock()
	lent := t.lent == portal
	t.mu.Unlock()
	switch {
	case !t.Quiet(portal):
		return nil, errNotReset
	case i < 0:
		return nil, errNoPath
	case lent:
		return nil, errLent
	case present[i].MaxTransfer < minTransfer:
		return nil, fmt.Errorf("the adapter transfers only %d bytes at once", present[i].MaxTransfer)
	}
	if !t.registry && t.lossOn(portal) != nil {
		if err := t.endLosses(ctx, present[i]); err != nil {
			return nil, err
		}
	}
	return newLink(t, portal, present[i]), nil
}

// Reinstate has nothing to do: a registration does not extend to other ports.
func (*transport) Reinstate(context.Context, int, string) (int, error) { return 0, nil }

func (t *transport) Quiet(portal string) bool {
	l := t.lossOn(portal)
	return l == nil || !l.lasting
}

func (t *transport) lossOn(portal string) *loss {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.lost[route{portal, t.config.LUN}]
}

// recordLoss records that a write has come back from a path as lost.
func (t *transport) recordLoss(portal string, n *ringdisk.Nexus) {
	_, target := n.Ports()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lost[route{portal, t.config.LUN}] = &loss{target: target, lasting: n.Abandoned()}
}

// losses returns the records of the LUN.
func (t *transport) losses() map[route]*loss {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := maps.Clone(t.lost)
	maps.DeleteFunc(all, func(r route, l *loss) bool { return r.lun != t.config.LUN || !slices.Contains(t.targets, l.target) })
	return all
}

// endLosses calls reset, but returns early when ctx ends.
func (t *transport) endLosses(ctx context.Context, n *ringdisk.Nexus) error {
	result := make(chan error, 1)
	go func() { result <- t.reset(n) }()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case err := <-result:
		if err != nil {
			return fmt.Errorf("a lost write may still be executed: %w", err)
		}
		return nil
	}
}

// reset sends LOGICAL UNIT RESET, which ends the writes that were lost before.
func (t *transport) reset(n *ringdisk.Nexus) error {
	before := t.losses()
	switch reply := n.Execute(scsiring.OpReset); reply.Outcome {
	case scsiring.Answered:
	case scsiring.NoPath, scsiring.Lost:
		return errPathFailed
	default:
		return fmt.Errorf("%w (code %d)", scsi.ErrResetFailed, reply.Detail)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.lost, func(r route, l *loss) bool { return before[r] == l && !l.lasting })
	return nil
}

// LUNs returns the numbers of the LUNs that the adapters see at a target port, without the node's own disks.
func (a *Adapters) LUNs(target uint64) (all []uint16) {
	paths, _ := a.Fabric.Paths()
	for _, n := range paths {
		if _, port := n.Ports(); port == target && n.LUN&^flat < flat && !a.Fabric.Local(target, n.LUN) {
			all = append(all, uint16(n.LUN&^flat))
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}
