package storage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/internal/wait"
	"ringo/memory/budget"
	"ringo/node/admission"
	"ringo/node/errdefs"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/localpool"
)

// reopenInterval is the time between two attempts to open a local pool whose disks are missing.
const reopenInterval = 5 * time.Second

// A LocalPool is a pool of ringo.yaml that has an ID. It can span and mirror any number of the node's disks.
type LocalPool struct {
	Name, ID string

	heap   *budget.Account
	now    atomic.Pointer[localState]
	cancel context.CancelFunc // ends the attempts to open it
}

// localState holds the open pool, or the reason why it is not open.
type localState struct {
	pool    *localpool.Pool
	volumes *clusterpool.Pool // created once, so that two Stores of the pool compare as equal
	err     error
}

// Use returns the open pool, or says why it cannot be used.
func (p *LocalPool) Use() (*localpool.Pool, error) {
	now := p.now.Load()
	return now.pool, now.err
}

// HostMemory is how much of the host's heap the pool takes.
func (p *LocalPool) HostMemory() uint64 { return p.heap.Used() }

func (p *LocalPool) is(d bundle.Pool) bool { return d.Name == p.Name && d.ID == p.ID }

func (p *LocalPool) set(open *localpool.Pool, err error) {
	switch {
	case err == nil:
		p.now.Store(&localState{pool: open, volumes: open.Manager.Pool(p.Name)})
	case errors.Is(err, localpool.ErrNoDisk), errors.Is(err, localpool.ErrOutdated): // a disk may still appear
		p.now.Store(&localState{err: unknownYet{fmt.Errorf("pool %s: %w", p.Name, err)}})
	default:
		p.now.Store(&localState{err: errcode.Conflict.Errorf("pool %s: %w", p.Name, err)})
	}
}

// Locals lists the local pools in the order of ringo.yaml.
func (s *Pools) Locals() []*LocalPool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.locals
}

// Local returns a local pool, or nil. name is a pool's name or a volume's POOL/NAME.
func (s *Pools) Local(name string) *LocalPool {
	all := s.Locals()
	if i := slices.IndexFunc(all, func(p *LocalPool) bool { return p.Name == poolOf(name) }); i >= 0 {
		return all[i]
	}
	return nil
}

func (s *Pools) localEnv(name string, heap *budget.Account) localpool.Env {
	env := localpool.Env{Manager: s.LocalEnv, Headers: s.disks.SlabHeaders}
	env.Manager.Account, env.Manager.Level = heap, s.Level
	env.Open = func(disk string, id catalog.ID) (localpool.Disk, error) {
		at, d, err := s.disks.OpenLUN(disk, uint64(id), "pool "+name)
		if err != nil {
			return localpool.Disk{}, err
		}
		return localpool.Disk{Disk: d, Name: at.String(), Stable: s.disks.StableName(at)}, nil
	}
	env.Branched = func(p *localpool.Pool) { go s.disks.NoteBranch(name, p.ID(), p.Branch) }
	return env
}

// applyLocals opens the local pools that are new in list, and closes the ones that it no longer has.
func (s *Pools) applyLocals(list []bundle.Pool) (err error) {
	s.opening.Lock()
	defer s.opening.Unlock()
	var all []*LocalPool
	for _, p := range s.Locals() {
		if slices.ContainsFunc(list, p.is) {
			all = append(all, p)
		} else if len(p.openVolumes()) > 0 {
			all, err = append(all, p), errors.Join(err, fmt.Errorf("pool %s is %w", p.Name, errdefs.ErrInUse))
		} else {
			err = errors.Join(err, p.close())
		}
	}
	for _, d := range list {
		if d.ID != "" && !slices.ContainsFunc(all, func(p *LocalPool) bool { return p.Name == d.Name }) {
			p := s.openLocal(d)
			_, failed := p.Use()
			all, err = append(all, p), errors.Join(err, failed)
		}
	}
	place := func(p *LocalPool) int { return slices.IndexFunc(list, p.is) }
	slices.SortStableFunc(all, func(a, b *LocalPool) int { return place(a) - place(b) })
	s.mu.Lock()
	defer s.mu.Unlock()
	s.locals = all
	return err
}

// openLocal opens a local pool, or takes it over from Draft.Define. If the pool cannot be opened, it keeps trying in
// the background. The caller holds opening.
func (s *Pools) openLocal(d bundle.Pool) *LocalPool {
	ctx, cancel := context.WithCancel(context.Background())
	p := &LocalPool{Name: d.Name, ID: d.ID, cancel: cancel}
	if o := s.offered; o != nil && o.Name() == d.Name && o.ID() == d.ID {
		p.heap, s.offered = o.heap, nil
		p.set(o.Pool, nil)
		return p
	}
	p.heap = s.memory.Account(admission.Pools)
	try := func() bool {
		if open, _ := p.Use(); open == nil && ctx.Err() == nil {
			p.set(localpool.Open(s.localEnv(p.Name, p.heap), p.Name, p.ID, s.disks.Branch(p.ID)))
		}
		open, _ := p.Use()
		return open != nil
	}
	p.set(nil, localpool.ErrNoDisk)
	if !try() {
		go func() {
			for open := false; !open && wait.Sleep(ctx, reopenInterval); {
				s.opening.Lock()
				open = try()
				s.opening.Unlock()
			}
		}()
	}
	return p
}

// openVolumes names the volumes that are in use.
func (p *LocalPool) openVolumes() (names []string) {
	if open, err := p.Use(); err == nil {
		for _, v := range open.Manager.State().VolumesOf(p.Name) {
			if v.User() != "" {
				names = append(names, v.Name)
			}
		}
	}
	return names
}

// close gives the disks back. The caller holds opening.
func (p *LocalPool) close() error {
	p.cancel()
	open, _ := p.Use()
	p.now.Store(&localState{err: fmt.Errorf("%w: %s was removed", ErrNoPool, p.Name)})
	if open == nil {
		return nil
	}
	if err := open.Close(); err != nil {
		return fmt.Errorf("pool %s: %w", p.Name, err)
	}
	return nil
}

func (s *Pools) closeLocals() (err error) {
	s.opening.Lock()
	defer s.opening.Unlock()
	for _, p := range s.Locals() {
		err = errors.Join(err, p.close())
	}
	return err
}
