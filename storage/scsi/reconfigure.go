package scsi

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// A path that is to go is looked at retireTries times for a moment without requests.
const retirePause, retireTries = 50 * time.Millisecond, 100

var errRetired = errors.New("the portal was removed")

// SetPortals opens paths by new portals. A path by any other portal is closed once one of these works.
func (d *Disk) SetPortals(portals []string) error { return d.setPortals(portals, func(*path) {}) }

// SetPortals changes the portals; see Disk.SetPortals.
func (r *Registry) SetPortals(portals []string) error {
	return r.d.setPortals(portals, func(p *path) { p.markStale(unknownPort) }) // as in OpenRegistry
}

// setPortals calls prepare for each new path, with the disk locked.
func (d *Disk) setPortals(portals []string, prepare func(*path)) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	added := slices.DeleteFunc(slices.Clone(portals), func(portal string) bool {
		return slices.ContainsFunc(d.paths, func(p *path) bool { return p.portal == portal })
	})
	switch {
	case d.closed:
		return nil
	case len(added) > 0 && d.lun.id == "":
		return errNoDesignator
	case d.portals+len(added) > MaxPortals:
		return fmt.Errorf("the LUN has had %d portals since it was opened", d.portals)
	}
	if err := d.config.checkSessions(len(portals)); err != nil {
		return err
	}
	for _, p := range d.paths {
		if slices.Contains(portals, p.portal) {
			p.unwanted, p.retired = false, false
		} else if !p.unwanted {
			p.unwanted = true
			d.work.Go(p.retire)
		}
	}
	for _, p := range d.newPaths(added) {
		prepare(p)
		d.paths = append(slices.Clip(d.paths), p)
		d.work.Go(func() { p.maintain(d.life, nil) })
	}
	d.updatePaths()
	return nil
}

// retire ends the session of an unwanted path when another path can take its place, if possible while
// it is idle. Otherwise its requests go on as after any loss of a path.
func (p *path) retire() {
	d := p.d
	for tries, done := 0, false; !done; {
		select {
		case <-d.life.Done():
			return
		case <-time.After(retirePause):
		}
		d.mu.Lock()
		s := p.session
		if done = !p.unwanted; !done && slices.ContainsFunc(d.paths, func(o *path) bool { return o.replaces(s) }) {
			tries++
			done = s == nil || !s.hasRequests() || tries >= retireTries
			p.retired = done
			if done && s != nil {
				s.Fail(errRetired)
				d.updatePaths()
			}
		}
		d.mu.Unlock()
	}
}

// replaces reports whether a path stays, and takes what a session does, which may be nil. The disk is locked.
func (p *path) replaces(old *Session) bool {
	s := p.session
	return !p.unwanted && s != nil && s.open && s.rank < rankUnavailable && (old == nil || old.enrolled == 0 || s.enrolled == old.enrolled)
}

func (p *path) isRetired() bool {
	p.d.mu.Lock()
	defer p.d.mu.Unlock()
	return p.retired
}
