package san

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/iscsi"
	nfslun "ringo/storage/nfs/lun"
	"ringo/storage/nvmetcp"
)

const (
	// scanTimeout bounds the scan of a portal.
	scanTimeout = 15 * time.Second
	// scanInterval is the least time between two scans of a SAN, since any viewer can ask for one.
	scanInterval = 2 * time.Second
	// scanInstance gives scans other session IDs than open LUNs and fencing probes have.
	scanInstance = 1 << 20
)

// Scanned is what a SAN shows the node.
type Scanned struct {
	Name    string
	Portals []block.Path      // active, or down with the reason
	LUNs    []hostdisk.Device // without users
}

// scan is one login at each portal of a SAN. Manager.mu guards ended and portals.
type scan struct {
	san     bundle.SAN
	done    chan struct{}
	ended   time.Time
	portals []portalScan // each keeps the previous scan's result until it has a new one
}

type portalScan struct {
	block.Path
	units []block.Unit
}

// Scan asks all SANs for their LUNs. If ctx ends first, a slow portal is reported with its previous result.
func (m *Manager) Scan(ctx context.Context) []Scanned { return m.scan(ctx, false) }

func (m *Manager) scan(ctx context.Context, withShares bool) (all []Scanned) {
	b := m.env.Bundle()
	if b == nil {
		return nil
	}
	var scans []*scan
	sans := b.PoolSANs()
	m.mu.Lock()
	maps.DeleteFunc(m.scans, func(name string, _ *scan) bool {
		return !slices.ContainsFunc(sans, func(s bundle.SAN) bool { return s.Name == name })
	})
	for _, s := range sans {
		if withShares || !s.IsShare() {
			scans = append(scans, m.beginScan(s, b.Node.Name))
		}
	}
	m.mu.Unlock()
	for _, s := range scans {
		select {
		case <-s.done:
		case <-ctx.Done():
		}
		m.mu.Lock()
		all = append(all, s.result())
		m.mu.Unlock()
	}
	return all
}

// Unused scans the SANs and the shares, and lists the LUNs that this node does not have open.
func (m *Manager) Unused(ctx context.Context) (all []hostdisk.Device) {
	for _, s := range m.scan(ctx, true) {
		all = append(all, s.LUNs...)
	}
	b, open := m.env.Bundle(), m.Devices()
	return slices.DeleteFunc(all, func(d hostdisk.Device) bool {
		return slices.ContainsFunc(open, func(o hostdisk.Device) bool { return b.SameUnit(o.Name, d.Name) })
	})
}

// beginScan returns the SAN's scan if one is running or has just ended, and otherwise starts a new one. The lock is
// held.
func (m *Manager) beginScan(san bundle.SAN, node string) *scan {
	s, last := &scan{san: san, done: make(chan struct{})}, m.scans[san.Name]
	switch {
	case last == nil || !reflect.DeepEqual(last.san, san):
		portals := slices.Concat(san.Portals, bundle.FormatWWPNs(san.WWPNs))
		if san.IsShare() {
			portals = []string{san.NFS.NFSServer()}
		}
		for _, portal := range portals {
			s.portals = append(s.portals, portalScan{Portal: portal, State: "down", Why: "it has not answered yet"})
		}
	case last.ended.IsZero() || time.Since(last.ended) < scanInterval:
		return last
	default:
		s.portals = slices.Clone(last.portals)
	}
	m.scans[san.Name] = s
	m.scanned++
	go m.run(s, initiator(&san, node), m.scanned)
	return s
}

// run scans all portals at once. Each gets its own instance, since a login with another session's ISID would end that
// session.
func (m *Manager) run(s *scan, initiator string, serial uint8) {
	ctx, cancel := context.WithTimeout(m.env.Life, scanTimeout)
	defer cancel()
	if len(s.san.WWPNs) > 0 {
		m.HBAs.Fabric.Rescan(ctx)
	}
	var portals sync.WaitGroup
	for i := range s.portals {
		portals.Go(func() {
			units, err := m.list(ctx, &lun{san: &s.san, initiator: initiator}, i, scanInstance+int(serial)*bundle.MaxPortals+i)
			m.mu.Lock()
			defer m.mu.Unlock()
			p := &s.portals[i]
			p.units, p.State, p.Why = units, "active", ""
			if err != nil {
				p.State, p.Why = "down", err.Error()
			}
		})
	}
	portals.Wait()
	m.mu.Lock()
	defer m.mu.Unlock()
	s.ended = time.Now()
	close(s.done)
}

// list returns the LUNs at one portal or port of a SAN.
func (m *Manager) list(ctx context.Context, u *lun, portal, instance int) ([]block.Unit, error) {
	switch {
	case len(u.san.WWPNs) > 0:
		return m.listPort(ctx, u.san, portal)
	case u.san.IsShare():
		return nfslun.List(ctx, m.nfsConfig(u))
	case u.san.NVMe():
		c := nvmeTarget(m.env, u)
		c.Portals, c.Instance = c.Portals[portal:], instance
		return nvmetcp.List(ctx, c, bundle.MaxUnit)
	}
	c := iscsiTarget(m.env, u)
	c.Portals, c.Sessions, c.Instance = c.Portals[portal:], 1, instance
	return iscsi.List(ctx, c)
}

// listPort lists the LUNs that the adapters have found at one port. Only an open LUN tells its size, so an unused LUN
// is opened briefly.
func (m *Manager) listPort(ctx context.Context, s *bundle.SAN, port int) (all []block.Unit, err error) {
	for _, number := range m.HBAs.LUNs(s.WWPNs[port]) {
		unit := block.Unit{Number: number, Path: block.Path{Portal: bundle.FormatWWPNs(s.WWPNs)[port], State: "active"}}
		if u, err := m.open(ctx, fmt.Sprint(s.Name, "/", number), prober); err == nil {
			unit.Info = u.device.Info()
			_ = m.close(u) // nothing was written
		} else if errors.Is(err, ErrUnavailable) {
			unit.Path.State, unit.Path.Why = "down", err.Error()
		}
		all = append(all, unit)
	}
	if all == nil {
		return nil, errors.New("no adapter sees a LUN at this port; check the zoning and the array's host mapping")
	}
	return all, nil
}

// result joins what the portals have shown. The lock is held.
func (s *scan) result() Scanned {
	r, luns := Scanned{Name: s.san.Name}, map[uint16]*hostdisk.Device{}
	for _, p := range s.portals {
		r.Portals = append(r.Portals, p.Path)
		for _, u := range p.units {
			d := cmp.Or(luns[u.Number], &hostdisk.Device{Name: fmt.Sprint(s.san.Name, "/", u.Number), Driver: (&lun{san: &s.san}).driver()})
			luns[u.Number], d.Paths = d, append(d.Paths, u.Path)
			if d.Info.Size == 0 {
				d.Info = u.Info
			}
		}
	}
	for _, number := range slices.Sorted(maps.Keys(luns)) {
		d := luns[number]
		for _, p := range s.portals {
			if p.State == "down" && len(p.units) == 0 {
				d.Paths = append(d.Paths, p.Path)
			}
		}
		r.LUNs = append(r.LUNs, *d)
	}
	return r
}
