package member

import (
	"encoding/json"
	"errors"
	"fmt"

	"ringo/node"
	"ringo/storage/block"
	"ringo/storage/part"
	"ringo/storage/pool"
	"ringo/storage/qos"
	"ringo/storage/state"
)

const (
	// Volume is what a node keeps of its cluster, in one of its pools.
	Volume = "cluster-log"
	// knownSize is the part of it that says which cluster it is; the log has the rest.
	knownSize = 64 << 10
	// A small pool gives the log a part of its room.
	maxSize, minSize = 32 << 20, 512 << 10
	shareOfPool      = 4
)

var (
	// ErrNoPlace says that the node has no disk for the log of a cluster.
	ErrNoPlace = errors.New("the cluster's log has no place on this node")
	// ErrTaken says that something else has the log's name.
	ErrTaken = errors.New("it holds something else")
)

// known is what a node must know to find its cluster, whatever becomes of the log.
type known struct {
	Format  int    `json:"format"`
	Cluster uint64 `json:"cluster"` // its number
	Name    string `json:"name"`
	// Members are the addresses of all members that it had last.
	Members map[string][]string `json:"members"`
}

const knownFormat = 1

// place is the volume with both parts.
type place struct {
	pool   *pool.Pool
	volume *pool.Disk
	store  *state.Store
	log    block.Disk
}

// split opens the parts. The store may have to be made.
func split(p *pool.Pool, store func(block.Disk) (*state.Store, error)) (*place, error) {
	v, err := p.Volume(Volume)
	if err != nil {
		return nil, err
	}
	x := &place{pool: p, volume: v}
	ahead := qos.Priority(v) // of the guests on the same disk
	head, err := part.New(ahead, 0, knownSize)
	if err == nil {
		x.store, err = store(head)
	}
	if err == nil {
		x.log, err = part.New(ahead, knownSize, v.Info().Size-knownSize)
	}
	if err != nil {
		return nil, errors.Join(err, v.Close())
	}
	return x, nil
}

// findPlace gives the volume of an earlier start; nil if there is none.
func findPlace(n *node.Node) (*place, error) {
	for _, p := range n.Pools.List() {
		open, err := p.Use()
		if err != nil {
			continue // the node has said why
		}
		x, err := split(open, state.Open)
		switch {
		case errors.Is(err, pool.ErrAbsent):
			continue
		case errors.Is(err, state.ErrNone):
			err = ErrTaken
		}
		if err != nil {
			return nil, fmt.Errorf("volume %s/%s: %w", p.Name, Volume, err)
		}
		return x, nil
	}
	return nil, nil
}

// makePlace makes the volume in the first pool that has room. All of it is written once:
// the log must not fail because VMs have filled the pool.
func makePlace(n *node.Node) (*place, error) {
	old, err := findPlace(n)
	if err != nil {
		return nil, err
	}
	if old != nil {
		if err := old.remove(); err != nil {
			return nil, err
		}
	}
	why := errors.New("ringo.yaml defines no pool")
	for _, p := range n.Pools.List() {
		open, err := p.Use()
		if err != nil {
			why = err
			continue
		}
		_, free := open.Space()
		size := min(maxSize, free/shareOfPool&^(minSize-1))
		if size < minSize {
			why = fmt.Errorf("pool %s has %d KiB free", p.Name, free>>10)
			continue
		}
		if err := fill(open, size); err != nil {
			return nil, fmt.Errorf("volume %s/%s: %w", p.Name, Volume, err)
		}
		return split(open, state.Create)
	}
	return nil, fmt.Errorf("%w: it needs a pool with some MiB free: %w", ErrNoPlace, why)
}

func fill(p *pool.Pool, size uint64) error {
	if err := p.Create(Volume, size); err != nil {
		return err
	}
	v, err := p.Volume(Volume)
	if err != nil {
		return err
	}
	zeros := make([]byte, minSize)
	for at := uint64(0); at < size && err == nil; at += minSize {
		err = block.WriteAt(v, zeros, at)
	}
	if err == nil {
		err = block.Sync(v)
	}
	if err = errors.Join(err, v.Close()); err != nil {
		err = errors.Join(err, p.Delete(Volume))
	}
	return err
}

// read gives what the node knows.
func (x *place) read() (*known, error) {
	k := &known{}
	if err := json.Unmarshal(x.store.Text(), k); err != nil {
		return nil, fmt.Errorf("what this node knows of its cluster: %w", err)
	}
	if k.Format != knownFormat {
		return nil, fmt.Errorf("what this node knows of its cluster has format %d, and this version of Ringo knows %d; start a later version", k.Format, knownFormat)
	}
	return k, nil
}

func (x *place) save(k *known) error {
	k.Format = knownFormat
	text, err := json.Marshal(k)
	if err != nil {
		return err
	}
	return x.store.Save(text)
}

func (x *place) close() error { return x.volume.Close() }

// remove forgets the cluster.
func (x *place) remove() error { return errors.Join(x.close(), x.pool.Delete(Volume)) }
