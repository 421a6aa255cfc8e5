package scsi

import (
	"context"
	"fmt"

	"ringo/storage/block"
)

// List logs in at the first portal, and returns the disks that the target shows there. It changes nothing on the
// target.
func List(ctx context.Context, c Config) (all []block.Unit, err error) {
	d, err := newDisk(c)
	if err != nil {
		return nil, err
	}
	d.policy, d.closed = failover{d}, true // its session is never admitted, and runs only internal commands
	p := d.paths[0]
	l, err := c.Transport.Connect(ctx, p.number, p.portal)
	if err != nil {
		return nil, err
	}
	s := newSession(d, l)
	p.session = s
	d.work.Go(func() { p.serve(s) })
	defer d.work.Wait()
	defer p.logout()
	defer context.AfterFunc(ctx, func() { s.End(ctx.Err()) })()
	addresses, err := s.addresses()
	if err != nil {
		return nil, fmt.Errorf("REPORT LUNS: %w", err)
	}
	for _, address := range addresses {
		s.Lock()
		s.lun, err = address, s.err
		s.Unlock()
		if err != nil {
			return all, err
		}
		if u, isDisk := s.describe(); isDisk {
			u.Number, u.Path.Portal = address&maxLUN, p.portal
			all = append(all, u)
		}
	}
	return all, nil
}

// describe queries the LUN that the session currently addresses. A LUN that fails to answer is reported as a disk whose
// path is down.
func (s *Session) describe() (_ block.Unit, isDisk bool) {
	var u lunInfo
	var port uint16
	r := rankUnavailable
	isDisk, err := s.inquire(&u)
	if err == nil && !isDisk {
		return block.Unit{}, false
	}
	if err == nil {
		port, err = s.readPages(&u)
	}
	if err == nil {
		r, err = s.readRank(port)
	}
	if err == nil && r != rankUnavailable {
		err = s.readCapacity(&u)
	}
	if err != nil {
		return block.Unit{Info: u.info, Path: Path{State: "down", Why: err.Error()}}, true
	}
	return block.Unit{Info: u.info, Path: Path{State: r.state()}}, true
}
