package nvmetcp

import (
	"errors"
	"slices"
	"time"
)

// A path that is to go is looked at retireTries times for a moment without requests.
const retirePause, retireTries = 50 * time.Millisecond, 100

var errRetired = errors.New("the portal was removed")

// allPaths is for a caller that does not hold the lock.
func (m *multipath) allPaths() []*path {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.paths
}

// SetPortals opens paths by new portals. A path by any other portal is closed once one of these works.
func (m *multipath) SetPortals(portals []string) error {
	c := m.config
	c.Portals = portals
	if err := c.check(); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	added := slices.DeleteFunc(slices.Clone(portals), func(portal string) bool {
		return slices.ContainsFunc(m.paths, func(p *path) bool { return p.portal == portal })
	})
	switch {
	case m.closed:
		return nil
	case len(added) > 0 && m.ns.info.WWN == "":
		return errNoIdentifier
	}
	for _, p := range m.paths {
		if slices.Contains(portals, p.portal) {
			p.unwanted, p.retired = false, false
		} else if !p.unwanted {
			p.unwanted = true
			m.work.Go(func() { m.retire(p) })
		}
	}
	for _, portal := range added {
		p := &path{portal: portal}
		m.paths = append(slices.Clip(m.paths), p)
		m.work.Go(func() { m.maintain(p) })
	}
	return nil
}

// retire ends the controller of an unwanted path when another path can take its place, if possible
// while it is idle. Otherwise its requests go on as after any loss of a path.
func (m *multipath) retire(p *path) {
	for tries := 0; sleep(m.life, retirePause); {
		c := m.current(p)
		idle := c == nil || !c.has(func(*command) bool { return true })
		m.mu.Lock()
		c = p.controller
		replaced := slices.ContainsFunc(m.paths, func(o *path) bool {
			return !o.unwanted && o.controller.usable() && (c == nil || !c.keyed || o.controller.keyed)
		})
		if replaced {
			tries++
		}
		unwanted, due := p.unwanted, replaced && (idle || tries >= retireTries)
		p.retired = unwanted && (due || p.retired)
		m.mu.Unlock()
		if unwanted && due && c != nil {
			c.fail(errRetired)
		}
		if !unwanted || due {
			return
		}
	}
}
