package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/storage/block"
	"ringo/storage/iscsi"
)

// ErrSAN says that a unit of a SAN cannot be had now.
var ErrSAN = errors.New("the SAN does not give it")

// sanPatience is how long the start of a VM waits for its unit: after a power cut, the
// node may be up before its networks and the SAN.
const sanPatience = 10 * time.Second

// untilSAN is why a VM that starts with the node is started again.
const untilSAN = "until its SAN is there"

// sanUnits are the units of SANs that VMs have.
type sanUnits struct {
	mu    sync.Mutex
	all   []*sanUnit
	guard Guard // of the cluster's VMs
}

// sanUnit is one of them, or one that is about to be.
type sanUnit struct {
	name, user string // array/1, VM web
	target     string
	initiator  string // in lower case
	lun        uint16
	released   chan struct{}

	// The mutex of sanUnits guards the rest.
	disk   *iscsi.Disk // nil while it is being opened
	writer *VM         // that writes to it, under a reservation; nil if nobody does
	lost   error       // why it lacks that reservation now
}

// userOf is what a VM is called as the user of a disk.
func userOf(vm string) string { return "VM " + vm }

// prober is the user of a LUN that is opened for a moment. Other users wait for it.
const prober = "a check of the LUN"

// openUnit opens a unit of a SAN for one user, who has it alone until closeUnit.
func (n *Node) openUnit(ctx context.Context, full, user string) (*sanUnit, error) {
	b := n.Bundle()
	if b == nil {
		return nil, ErrNoSettings
	}
	s, lun, ok := b.Unit(full)
	if !ok {
		return nil, fmt.Errorf("%w: ringo.yaml defines no SAN for the unit %s", ErrNoDevice, full)
	}
	u := &sanUnit{name: full, user: user, target: s.Target, lun: lun, released: make(chan struct{})}
	u.initiator = cmp.Or(s.Initiator, initiator(n.Settings().Name))
	if err := n.units.claim(u); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, sanPatience)
	defer cancel()
	d, err := n.reach(ctx, s, u)
	if err != nil {
		n.units.release(u)
		return nil, fmt.Errorf("%w: unit %s: %w", ErrSAN, full, err)
	}
	n.units.mu.Lock()
	defer n.units.mu.Unlock()
	u.disk = d
	return u, nil
}

func (n *Node) closeUnit(u *sanUnit) error {
	defer n.units.release(u)
	return u.disk.Close()
}

// OpenShared opens a unit of a SAN for the cluster itself.
func (n *Node) OpenShared(unit string) (d block.Shared, free func() error, err error) {
	u, err := n.openUnit(n.life, unit, "the cluster")
	if err != nil {
		return nil, nil, err
	}
	return u.disk, sync.OnceValue(func() error { return n.closeUnit(u) }), nil
}

// Reaches reports whether this node has a working path to a LUN that it does not use.
func (n *Node) Reaches(ctx context.Context, lun string) bool {
	u, err := n.openUnit(ctx, lun, prober)
	if err != nil {
		return false
	}
	defer n.closeUnit(u)
	return usablePaths(u.disk.Paths()) > 0
}

// usablePaths counts the paths that take reads and writes.
func usablePaths(paths []iscsi.Path) (n int) {
	for _, p := range paths {
		if p.State == "active" || p.State == "slower" {
			n++
		}
	}
	return n
}

// LUNStatus describes a LUN that is in use.
type LUNStatus struct {
	Name   string // as SAN/NUMBER
	VM     string // empty for the quorum disk
	Paths  []iscsi.Path
	Usable int   // how many of the paths take reads and writes
	Lost   error // why its reservation is gone; nil if it is not
}

// LUNs lists the LUNs that are in use, by name.
func (n *Node) LUNs() (all []LUNStatus) {
	n.units.mu.Lock()
	defer n.units.mu.Unlock()
	for _, u := range n.units.all {
		if u.disk != nil && u.user != prober {
			s := LUNStatus{Name: u.name, Paths: u.disk.Paths(), Lost: u.lost}
			if vm, ok := strings.CutPrefix(u.user, userOf("")); ok {
				s.VM = vm
			}
			s.Usable = usablePaths(s.Paths)
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b LUNStatus) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// reach opens a unit as soon as it is there.
func (n *Node) reach(ctx context.Context, s *bundle.SAN, u *sanUnit) (*iscsi.Disk, error) {
	c := iscsi.Config{
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			return n.Dial(ctx, bundle.RoleStorage, network, address)
		},
		Initiator: cmp.Or(s.InitiatorAsWritten, u.initiator), Target: cmp.Or(s.TargetAsWritten, s.Target),
		Portals: s.Portals, LUN: u.lun, WithoutDigests: !s.Digests, Log: n.log.Infof,
		Auth: iscsi.Auth{User: s.User, Secret: s.Secret, TargetUser: s.TargetUser, TargetSecret: s.TargetSecret},
	}
	if n.host.DialSAN != nil {
		c.Dial = n.host.DialSAN
	}
	for last := error(nil); ; {
		d, err := iscsi.Open(ctx, c)
		if err == nil || !iscsi.Passes(err) {
			return d, err
		}
		if last == nil || ctx.Err() == nil { // an attempt that was cut short says less
			last = err
		}
		select {
		case <-ctx.Done():
			return nil, last
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// initiator is the name by which SANs know the node, if ringo.yaml gives none.
func initiator(node string) string {
	return "iqn.2026-01.local.ringo:" + strings.ReplaceAll(strings.ToLower(node), "_", "-")
}

// claim refuses a unit that somebody has, by whatever name.
func (l *sanUnits) claim(u *sanUnit) error {
	for {
		switch o := l.add(u); {
		case o == nil:
			return nil
		case o.user == prober && u.user != prober:
			<-o.released
		default:
			return fmt.Errorf("%w: %s cannot have %s, because %s has it", ErrInUse, u.user, u.name, o.user)
		}
	}
}

// add lists a unit, or returns the entry that has its LUN.
func (l *sanUnits) add(u *sanUnit) *sanUnit {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, o := range l.all {
		if strings.EqualFold(o.target, u.target) && o.lun == u.lun {
			return o
		}
	}
	l.all = append(l.all, u)
	return nil
}

func (l *sanUnits) release(u *sanUnit) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = slices.DeleteFunc(l.all, func(o *sanUnit) bool { return o == u })
	close(u.released)
}

// pathless names a LUN of a user that has no usable path; empty if there is none.
func (l *sanUnits) pathless(user string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, u := range l.all {
		if u.user == user && u.disk != nil && usablePaths(u.disk.Paths()) == 0 {
			return u.name
		}
	}
	return ""
}

// devices lists the units that VMs have, with the ways to them.
func (l *sanUnits) devices() (all []Device) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, u := range l.all {
		if u.disk != nil {
			all = append(all, Device{Name: u.name, Driver: "iscsi", Info: u.disk.Info(), User: u.user, Paths: u.disk.Paths()})
			if u.lost != nil {
				all[len(all)-1].Label = "reservation lost"
			}
		}
	}
	slices.SortFunc(all, func(a, b Device) int { return strings.Compare(a.Name, b.Name) })
	return all
}
