package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"ringo/api/errcode"
	"ringo/internal/oplock"
	"ringo/internal/release"
	"ringo/node/admission"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/unlock"
	"ringo/storage/crypt/poolkey"
	"ringo/storage/imagefile"
	"ringo/storage/pool"
)

// Pools is the set of a node's pools. It is safe for concurrent use.
type Pools struct {
	// Level returns the node's release level. It is set before the first use.
	Level func() release.Level
	// LocalEnv is the node's part of the environment of local pools. It is set before the first use.
	LocalEnv clusterpool.Env
	// Vault has the stored keys of encrypted pools. It is set before the first use.
	Vault *unlock.Vault
	// Restores has the volumes that live restores fill.
	Restores *LiveRestores

	disks  *hostdisk.Disks
	memory *admission.Controller
	swaps  sync.Map // the names of the volumes that are open as swap
	proven atomic.Bool

	defining oplock.Mutex // ensures that only one Draft is offered at a time
	opening  oplock.Mutex // held while a local pool is opened or closed; protects offered
	offered  *Draft

	tangClient func(origin *url.URL) *http.Client
	keptKeys   []*poolkey.Key // see KeepKeys

	mu            sync.Mutex
	all           []*Pool      // never changed, only replaced
	locals        []*LocalPool // likewise
	cluster       *clusterpool.Manager
	clusterStores map[string]clusterStore // so that the stores of a pool are equal
}

// NewPools makes an empty list. tangClient returns the client for a Tang server, or nil while the node has none.
func NewPools(disks *hostdisk.Disks, memory *admission.Controller, tangClient func(origin *url.URL) *http.Client, backups RestoreSource) *Pools {
	s := &Pools{disks: disks, memory: memory, tangClient: tangClient}
	s.Restores = newLiveRestores(s, backups)
	return s
}

// List gives the plain pools in the order of ringo.yaml.
func (s *Pools) List() []*Pool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all
}

// Find returns the plain pool with the given name.
func (s *Pools) Find(name string) (*Pool, error) {
	for _, p := range s.List() {
		if p.Name == name {
			return p, nil
		}
	}
	if p := s.Local(name); p != nil {
		_, err := p.Use()
		return nil, cmp.Or(err, error(errcode.Conflict.Errorf("%s is a local pool, and this needs one with a device", name)))
	}
	return nil, s.noPool(name)
}

// Unusable returns, for each pool of ringo.yaml that cannot be used, the reason.
func (s *Pools) Unusable() map[string]error {
	all := map[string]error{}
	for _, p := range s.List() {
		_, all[p.Name] = p.Use()
	}
	for _, p := range s.Locals() {
		_, all[p.Name] = p.Use()
	}
	maps.DeleteFunc(all, func(_ string, err error) bool { return err == nil })
	return all
}

// AnyUnreadable reports whether some pool of ringo.yaml is not open, although it may exist.
func (s *Pools) AnyUnreadable() bool {
	return slices.ContainsFunc(s.List(), (*Pool).Unreadable) || slices.ContainsFunc(s.Locals(), func(p *LocalPool) bool { return p.now.Load().err != nil })
}

func poolOf(volume string) string {
	name, _, _ := strings.Cut(volume, "/")
	return name
}

// Stores lists the usable pools: first the ones in ringo.yaml, then the cluster's.
func (s *Pools) Stores() (all []NamedStore) {
	for _, p := range s.List() {
		if open, err := p.Use(); err == nil {
			all = append(all, NamedStore{p.Name, localStore{open}})
		}
	}
	for _, name := range s.SlabPools() {
		if p := s.SlabPool(name); p != nil {
			all = append(all, NamedStore{name, clusterStore{p}})
		}
	}
	return all
}

// ErrVolumeName follows a name that lacks its pool.
var ErrVolumeName = errcode.Invalid.New("is no volume; give POOL/NAME", "")

// locate is Volume without its refusal of half-filled volumes. Other packages get only its Listing.
func (s *Pools) locate(full string) (Store, string, error) {
	name, volume, ok := strings.Cut(full, "/")
	if !ok {
		return nil, "", fmt.Errorf("%q %w", full, ErrVolumeName)
	}
	if p := s.SlabPool(name); p != nil {
		return clusterStore{p}, volume, nil
	}
	p, err := s.Find(name)
	if err != nil {
		return nil, "", err
	}
	open, err := p.Use()
	if err != nil {
		return nil, volume, err
	}
	return localStore{open}, volume, nil
}

// SizeOf returns the sum of the sizes of some volumes. It leaves out those that this node does not find.
func (s *Pools) SizeOf(volumes []string) (sum uint64) {
	for _, full := range volumes {
		if p, name, err := s.locate(full); err == nil {
			sum += p.SizeOf(name)
		}
	}
	return sum
}

// DeleteVolumes deletes volumes for good. Some may be gone already.
func (s *Pools) DeleteVolumes(names []string) (err error) {
	for _, full := range names {
		if s.IsHalfFilled(full) {
			err = errors.Join(err, s.Restores.Discard(full))
			continue
		}
		p, volume, failed := s.Volume(full)
		if failed == nil {
			failed = p.Delete(volume)
		}
		if !errors.Is(failed, pool.ErrAbsent) {
			err = errors.Join(err, failed)
		}
	}
	return err
}

// FillVolume makes a volume with the content of a disk, unless that was partitioned for another
// sector size than the pool's. All of it goes through a reader of the caller's, who sees how far
// it is and can end it by an error.
func (s *Pools) FillVolume(full string, from block.Disk, through func(io.Reader) io.Reader) error {
	p, _, err := s.Volume(full)
	if err != nil {
		return err
	}
	if err := imagefile.CheckSector(block.Reader(from), from.Info().Size, p.Sector()); err != nil {
		return err
	}
	return s.FillVolumeRaw(full, from, through)
}

// FillVolumeRaw fills a volume like FillVolume, but accepts any content.
func (s *Pools) FillVolumeRaw(full string, from block.Disk, through func(io.Reader) io.Reader) error {
	p, name, err := s.Volume(full)
	if err != nil {
		return err
	}
	size, unit := from.Info().Size, uint64(p.Sector())
	return p.Import(name, (size+unit-1)/unit*unit, pool.Foreign{Reader: through(io.NewSectionReader(block.Reader(from), 0, int64(size)))})
}

// Close makes all pools stable, before the machine powers off.
func (s *Pools) Close() (err error) {
	s.Restores.shutDown()
	for _, p := range s.List() {
		if open, unusable := p.Use(); unusable == nil {
			if failed := open.Close(); failed != nil {
				err = errors.Join(err, fmt.Errorf("pool %s: %w", p.Name, failed))
			}
		}
	}
	return errors.Join(err, s.closeLocals())
}

// ImageProven says that the node will not fall back to an earlier image by itself.
func (s *Pools) ImageProven() { s.proven.Store(true) }

// AllowsPartialExtents reports whether plain pools may take a format that releases before 0.3 refuse. A node
// without node.state has the newest level at once, so its image must be proven too.
func (s *Pools) AllowsPartialExtents() bool {
	cluster := s.Cluster()
	return s.proven.Load() && s.Level() >= release.Level03 && (cluster == nil || cluster.AllowsPartialExtents())
}
