package storage

import (
	"errors"
	"fmt"
	"slices"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/internal/release"
	"ringo/memory/budget"
	"ringo/node/admission"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/localpool"
)

// A Draft is a local pool that is being created or adopted, and is not in ringo.yaml yet. It ends with Define or with
// Close.
type Draft struct {
	*localpool.Pool
	pools *Pools
	heap  *budget.Account
}

// NewDraft returns a local pool without disks.
func (s *Pools) NewDraft(name string) (*Draft, error) {
	if err := s.Level().Require(release.Level04, "a local pool of several disks"); err != nil {
		return nil, err
	}
	heap := s.memory.Account(admission.Pools)
	return &Draft{localpool.New(s.localEnv(name, heap), name), s, heap}, nil
}

// AdoptDraft opens the local pool on the given disks; see localpool.Adopt.
//
// If ringo.yaml already has that pool, the name must match, and the pool must be closed. AdoptDraft then opens it in
// place, and returns no draft.
func (s *Pools) AdoptDraft(name string, disks []string, force bool) (*Draft, error) {
	if err := s.Level().Require(release.Level04, "a local pool of several disks"); err != nil {
		return nil, err
	}
	var headers []slab.Header
	for _, disk := range disks {
		at, err := s.disks.Find(disk)
		if err != nil {
			return nil, err
		}
		h, err := at.SlabHeader()
		if err != nil {
			return nil, errcode.Invalid.Errorf("%s: %w", disk, err)
		}
		headers = append(headers, *h)
	}
	s.opening.Lock()
	defer s.opening.Unlock()
	all, id := s.Locals(), localpool.IDOf(&headers[0])
	i := slices.IndexFunc(all, func(p *LocalPool) bool { return p.ID == id })
	if i < 0 {
		heap := s.memory.Account(admission.Pools)
		open, err := localpool.Adopt(s.localEnv(name, heap), name, headers, force)
		if err != nil {
			return nil, err
		}
		return &Draft{open, s, heap}, nil
	}
	known := all[i]
	switch open, _ := known.Use(); {
	case open != nil && !slices.ContainsFunc(headers, func(h slab.Header) bool { return open.Manager.MayHave(&h) }):
		return nil, localpool.ErrNoCatalog // the disks were removed from it, and become a pool with another ID
	case open != nil:
		err := errcode.Conflict.Errorf("%s is in pool %s, so it cannot be adopted as another pool", disks[0], known.Name)
		return nil, errcode.WithRemedy(err, remedy.RemoveFromPool.For(known.Name))
	case known.Name != name:
		return nil, errcode.Conflict.Errorf("%s is of pool %s in ringo.yaml; adopt it under that name", disks[0], known.Name)
	}
	open, err := localpool.Adopt(s.localEnv(name, known.heap), name, headers, force)
	if err == nil {
		known.set(open, nil)
	}
	return nil, err
}

// Define calls store, which puts the pool into ringo.yaml. If that fails, the pool is closed.
func (d *Draft) Define(store func() error) error {
	s := d.pools
	s.defining.Lock()
	defer s.defining.Unlock()
	s.offer(d)
	err := store()
	if s.offer(nil) != d {
		return err
	}
	if err == nil {
		err = fmt.Errorf("pool %s is in ringo.yaml, and opens at the next start", d.Name())
	}
	return errors.Join(err, d.Close())
}

// offer sets the draft that Apply takes over instead of opening its pool again. It returns the previous draft, unless
// Apply has taken that one.
func (s *Pools) offer(d *Draft) (last *Draft) {
	s.opening.Lock()
	defer s.opening.Unlock()
	last, s.offered = s.offered, d
	return last
}
