package iscsi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"strings"
	"sync/atomic"

	"ringo/storage/block"
	"ringo/storage/scsi"
)

// ErrNoPath says that all paths to the target were down for too long.
var ErrNoPath = scsi.ErrNoPath

// Path is the status of one path to a LUN.
type Path = block.Path

// Disk is a LUN of a target.
type Disk struct {
	*scsi.Disk
	transport *transport
}

// Registry is a LUN to which many nodes write at once.
type Registry struct {
	*scsi.Registry
	transport *transport
}

// Open logs in and returns the LUN as a disk. ctx bounds only the opening.
func Open(ctx context.Context, c Config) (*Disk, error) {
	t, err := newTransport(c, scsi.DiskTimeouts)
	if err != nil {
		return nil, err
	}
	d, err := scsi.Open(ctx, t.lun())
	if err != nil {
		return nil, err
	}
	return &Disk{d, t}, nil
}

// OpenRegistry logs in, and returns when one path is up. ctx bounds only the opening.
func OpenRegistry(ctx context.Context, c Config) (*Registry, error) {
	t, err := newTransport(c, scsi.RegistryTimeouts)
	if err != nil {
		return nil, err
	}
	r, err := scsi.OpenRegistry(ctx, t.lun())
	if err != nil {
		return nil, err
	}
	return &Registry{r, t}, nil
}

// List returns the disks that the target shows at the first portal. It needs an Instance of its own, since
// its login would end the session of an open LUN with the same ISID.
func List(ctx context.Context, c Config) ([]block.Unit, error) {
	t, err := newTransport(c, scsi.DiskTimeouts)
	if err != nil {
		return nil, err
	}
	return scsi.List(ctx, t.lun())
}

// SetAuth replaces the credentials for later logins. The sessions go on.
func (d *Disk) SetAuth(a Auth) error { return d.transport.setAuth(a) }

// SetAuth changes the credentials; see Disk.SetAuth.
func (r *Registry) SetAuth(a Auth) error { return r.transport.setAuth(a) }

// SetPortals opens paths by new portals. A path by any other portal is closed once one of these works.
func (d *Disk) SetPortals(portals []string) error {
	return d.transport.setPortals(portals, d.Disk.SetPortals)
}

// SetPortals changes the portals; see Disk.SetPortals.
func (r *Registry) SetPortals(portals []string) error {
	return r.transport.setPortals(portals, r.Registry.SetPortals)
}

// transport implements scsi.Transport.
type transport struct {
	config Config
	auth   atomic.Pointer[Auth] // overrides config's Auth
	// repeating is held while Reinstate repeats a login, so that repetitions do not overtake each other.
	repeating chan struct{}
}

func newTransport(c Config, defaults scsi.Timeouts) (*transport, error) {
	c.timeouts = cmp.Or(c.timeouts, defaults)
	if err := c.check(); err != nil {
		return nil, err
	}
	if err := checkName("target", c.Target); err != nil {
		return nil, err
	}
	t := &transport{config: c, repeating: make(chan struct{}, 1)}
	t.auth.Store(&c.Auth)
	return t, nil
}

func (t *transport) lun() scsi.Config {
	c := &t.config
	return scsi.Config{
		Name: "iSCSI: " + c.Target, Transport: t, Portals: c.Portals, Sessions: c.Sessions, LUN: c.LUN,
		Log: c.Log, Aborts: c.Aborts, Timeouts: c.timeouts,
	}
}

func (t *transport) setAuth(a Auth) error {
	err := a.check()
	if err == nil {
		t.auth.Store(&a)
	}
	return err
}

func (t *transport) setPortals(portals []string, set func([]string) error) error {
	c := t.config
	c.Portals = portals
	if err := c.check(); err != nil {
		return err
	}
	return set(c.Portals)
}

// login logs in with a path's ISID and the present credentials.
func (t *transport) login(ctx context.Context, path int, portal string) (*link, error) {
	c := t.config
	c.Auth = *t.auth.Load()
	return connect(ctx, &c, portal, newISID(&c, path))
}

func (t *transport) Connect(ctx context.Context, path int, portal string) (scsi.Link, error) {
	l, err := t.login(ctx, path, portal)
	if err != nil {
		return nil, err
	}
	return newSession(l, &t.config.timeouts), nil
}

// Reinstate logs in, which makes the target end the old session, and then closes the connection.
// The target also ends this login when another one with the path's ISID overtakes it: the path's own, or
// the first of another Reinstate. Each path causes at most one such login.
func (t *transport) Reinstate(ctx context.Context, path int, portal string) (int, error) {
	l, err := t.login(ctx, path, portal)
	for range scsi.MaxSessions {
		if !errors.As(err, new(loginCut)) {
			break
		}
		select {
		case t.repeating <- struct{}{}:
		case <-ctx.Done():
			return 0, ctx.Err()
		}
		l, err = t.login(ctx, path, portal)
		<-t.repeating
	}
	if err != nil {
		return 0, err
	}
	_ = l.Close()
	return l.group, nil
}

// Quiet reports true: a dropped connection discards its unsent data.
func (*transport) Quiet(string) bool { return true }

// newISID returns the initiator's part of a path's session ID. It is the same whenever the path is
// opened: the target then ends an older session before it begins the new one, and keeps its
// registrations.
func newISID(c *Config, path int) (id [6]byte) {
	const random = 0x80
	h := fnv.New32a()
	fmt.Fprintf(h, "%s %s %d", strings.ToLower(c.Initiator), strings.ToLower(c.Target), c.LUN)
	if c.Instance != 0 {
		fmt.Fprintf(h, " %d", c.Instance) // LIO compares only the first four bytes with the holder's
	}
	sum := h.Sum(nil)
	return [6]byte{random, sum[0], sum[1], sum[2], sum[3] ^ byte(path/scsi.MaxPortals), byte(path)}
}
