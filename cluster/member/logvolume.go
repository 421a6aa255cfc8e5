package member

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/cluster/agent/journal"
	"ringo/node"
	"ringo/node/storage"
	"ringo/storage/block"
	"ringo/storage/part"
	"ringo/storage/pool"
	"ringo/storage/qos"
	"ringo/storage/state"
)

const (
	// Volume is the name of the log volume, in one of the node's pools.
	Volume = storage.LogVolume
	// bootstrapSize is the part of the volume for the bootstrap config; the Raft log has the rest.
	bootstrapSize = 64 << 10
	// The volume's size at its creation. In a small pool it takes a share of the free space, and so does its growth.
	maxSize, minSize = 32 << 20, 512 << 10
	shareOfPool      = 4
	// resizeTimeout is how long a local pool may take to give the open volume its new size.
	resizeTimeout = 5 * time.Second
)

var (
	// ErrNoLogVolume says that the node has no disk for the log of a cluster.
	ErrNoLogVolume = errcode.Conflict.Suggest("the cluster's log has no place on this node", remedy.CreateLogPool)
	// ErrVolumeTaken says that a volume with other content has the name of the log volume.
	ErrVolumeTaken = errcode.Conflict.New("it holds something else", "rename or delete that volume")
)

// bootstrap is the configuration from which a node finds its cluster, even if the Raft log is lost.
type bootstrap struct {
	Format  int    `json:"format"`
	Cluster uint64 `json:"cluster"` // the cluster ID
	Name    string `json:"name"`
	// Members holds the last known addresses of all members.
	Members map[string][]string `json:"members"`
}

const bootstrapFormat = 1

// logVolume is the open volume, with the bootstrap config and the Raft log.
type logVolume struct {
	pool   storage.Store
	volume block.Disk
	store  *state.Store
	log    block.Disk
}

// openLogVolume opens both parts. store opens or creates the first.
func openLogVolume(p storage.Store, store func(block.Disk) (*state.Store, error)) (*logVolume, error) {
	v, err := p.Volume(Volume)
	if err != nil {
		return nil, err
	}
	x := &logVolume{pool: p, volume: v}
	head, err := x.part(0, bootstrapSize)
	if err == nil {
		x.store, err = store(head)
	}
	if err == nil {
		x.log, err = x.logPart()
	}
	if err != nil {
		return nil, errors.Join(err, v.Close())
	}
	return x, nil
}

// part returns a part of the volume. Its requests go ahead of the guests' on the same disk.
func (x *logVolume) part(start, size uint64) (block.Disk, error) {
	return part.New(qos.Priority(x.volume), start, size)
}

func (x *logVolume) logPart() (block.Disk, error) {
	return x.part(bootstrapSize, x.volume.Info().Size-bootstrapSize)
}

// enlarge implements journal.Enlarge.
func (x *logVolume) enlarge(size uint64) (block.Disk, error) {
	was, size := x.volume.Info().Size, size+bootstrapSize
	if _, free := x.pool.Space(); size > was && size-was > free/shareOfPool {
		return nil, fmt.Errorf("%w: its pool has %d MiB free", journal.ErrFull, free>>20)
	}
	if err := x.pool.ResizeKeeping(Volume, size); err != nil {
		return nil, err
	}
	for began := time.Now(); x.volume.Info().Size < size; time.Sleep(10 * time.Millisecond) {
		if time.Since(began) > resizeTimeout {
			return nil, fmt.Errorf("volume %s has not got its new size", Volume)
		}
	}
	if err := allocate(x.volume, was); err != nil {
		return nil, err
	}
	return x.logPart()
}

// ownPools lists the pools of ringo.yaml that can be used, in its order. The node has logged why the others cannot.
func ownPools(n *node.Node) (all []storage.NamedStore) {
	b := n.Config.Bundle()
	for i := 0; b != nil && i < len(b.Pools); i++ {
		if p, _, err := n.Pools.Volume(b.Pools[i].Name + "/"); err == nil {
			all = append(all, storage.NamedStore{Name: b.Pools[i].Name, Store: p})
		}
	}
	return all
}

func isOpen(p *storage.LocalPool) bool {
	_, err := p.Use()
	return err == nil
}

// closedPools lists the local pools that wait for a disk or an adoption.
func closedPools(n *node.Node) []*storage.LocalPool {
	return slices.DeleteFunc(slices.Clone(n.Pools.Locals()), isOpen)
}

// findLogVolume opens the volume of an earlier start; nil if there is none.
func findLogVolume(n *node.Node) (*logVolume, error) {
	for _, p := range ownPools(n) {
		x, err := openLogVolume(p.Store, state.Open)
		switch {
		case errors.Is(err, pool.ErrAbsent):
			continue
		case errors.Is(err, state.ErrNone):
			err = ErrVolumeTaken
		}
		if err != nil {
			return nil, fmt.Errorf("volume %s/%s: %w", p.Name, Volume, err)
		}
		return x, nil
	}
	return nil, nil
}

// createLogVolume creates the volume in the first pool with enough free space. It is fully
// allocated: the log must not fail because VMs have filled the pool.
func createLogVolume(n *node.Node) (*logVolume, error) {
	old, err := findLogVolume(n)
	if err != nil {
		return nil, err
	}
	if old != nil {
		if err := old.remove(); err != nil {
			return nil, err
		}
	}
	why := errors.New("ringo.yaml defines no pool")
	if unusable := n.Pools.Unusable(); len(unusable) > 0 {
		why = unusable[slices.Max(slices.Collect(maps.Keys(unusable)))]
	}
	for _, p := range ownPools(n) {
		if m := n.Pools.Manager(p.Name); m != nil && m.State().Pools[p.Name].KeyID() != "" {
			why = fmt.Errorf("pool %s is encrypted, and may be locked when the node starts", p.Name)
			continue
		}
		_, free := p.Space()
		size := min(maxSize, free/shareOfPool&^(minSize-1))
		if size < minSize {
			why = fmt.Errorf("pool %s has %d KiB free", p.Name, free>>10)
			continue
		}
		if err := preallocate(p.Store, size); err != nil {
			return nil, fmt.Errorf("volume %s/%s: %w", p.Name, Volume, err)
		}
		return openLogVolume(p.Store, state.Create)
	}
	return nil, fmt.Errorf("%w: it needs a pool with some MiB free: %w", ErrNoLogVolume, why)
}

func preallocate(p storage.Store, size uint64) error {
	if err := p.Create(Volume, size); err != nil {
		return err
	}
	v, err := p.Volume(Volume)
	if err != nil {
		return err
	}
	if err = errors.Join(allocate(v, 0), v.Close()); err != nil {
		err = errors.Join(err, p.Delete(Volume))
	}
	return err
}

// allocate writes zeros to a volume from an offset on.
func allocate(v block.Disk, from uint64) error {
	zeros, size := make([]byte, minSize), v.Info().Size
	for at := from; at < size; at += minSize {
		if err := block.WriteAt(v, zeros[:min(size-at, minSize)], at); err != nil {
			return err
		}
	}
	return block.Sync(v)
}

// read loads the bootstrap config.
func (x *logVolume) read() (*bootstrap, error) {
	k := &bootstrap{}
	if err := json.Unmarshal(x.store.Text(), k); err != nil {
		return nil, fmt.Errorf("what this node knows of its cluster: %w", err)
	}
	if k.Format != bootstrapFormat {
		return nil, fmt.Errorf("what this node knows of its cluster has format %d, and this version of Ringo knows %d; start a later version", k.Format, bootstrapFormat)
	}
	return k, nil
}

func (x *logVolume) save(k *bootstrap) error {
	k.Format = bootstrapFormat
	text, err := json.Marshal(k)
	if err != nil {
		return err
	}
	return x.store.Save(text)
}

func (x *logVolume) close() error { return x.volume.Close() }

// remove closes and deletes the volume.
func (x *logVolume) remove() error { return errors.Join(x.close(), x.pool.Delete(Volume)) }
