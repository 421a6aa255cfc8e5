package storage

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/internal/oplock"
	"ringo/internal/release"
	"ringo/memory/budget"
	"ringo/node/admission"
	"ringo/node/errdefs"
	"ringo/storage/block"
	"ringo/storage/hydrate"
	"ringo/storage/pool"
)

// RestoreOrigin says where the missing data of a half-filled volume is. It is stored as the label of the volume's map.
type RestoreOrigin struct {
	Restore string `json:"restore"` // a random name that the volumes of one restore share
	Target  string `json:"target"`
	Backup  string `json:"backup"` // its ID
	Disk    int    `json:"disk"`   // the number in the backup
	// OnDemand says that only what the guest uses is fetched. The volume then never becomes whole.
	OnDemand bool `json:"on-demand,omitempty"`
	// Protect has the HA settings that the VM gets at the end, if any.
	Protect *v1.Protect `json:"protect,omitempty"`
}

// RestoreSource returns the source of a half-filled volume. It is called for each read, and does not wait.
type RestoreSource func(RestoreOrigin) (hydrate.Source, error)

// LiveRestores opens and fills the half-filled volumes. Any goroutine may use it.
//
// Such a volume has one user, like any other. While its VM is on, the copy works through the VM's disk. Otherwise the
// copy opens the volume itself, and gives it up when the VM starts.
type LiveRestores struct {
	pools  *Pools
	source RestoreSource
	heap   *budget.Account

	mu      sync.Mutex // guards what follows, and the fields of the volumes
	volumes map[string]*halfFilled
	pacers  map[string]*hydrate.Pacer // by target
	closed  bool
}

// halfFilled is what this node knows about one volume.
type halfFilled struct {
	name string       // POOL/NAME
	op   oplock.Mutex // held while the volume is made, opened, closed or deleted

	// These change under both op and LiveRestores.mu.
	origin RestoreOrigin  // zero until the map has been read
	last   hydrate.Status // from when the volume was last closed
	open   *openVolume    // nil while it is closed
}

// openVolume is a half-filled volume under its layer.
type openVolume struct {
	*hydrate.Disk
	byVM               bool
	mapHeap, fetchHeap uint64 // what is still charged
}

// RestoreStatus describes a half-filled volume.
type RestoreStatus struct {
	RestoreOrigin
	hydrate.Status
}

func newLiveRestores(p *Pools, source RestoreSource) *LiveRestores {
	return &LiveRestores{
		pools: p, source: source, heap: p.memory.Account(admission.Pools),
		volumes: map[string]*halfFilled{}, pacers: map[string]*hydrate.Pacer{},
	}
}

// lock returns the entry of a volume with its op held. The caller calls unlock.
func (s *LiveRestores) lock(full string) *halfFilled {
	for {
		s.mu.Lock()
		v := s.volumes[full]
		if v == nil {
			v = &halfFilled{name: full}
			s.volumes[full] = v
		}
		s.mu.Unlock()

		v.op.Lock()
		s.mu.Lock()
		current := s.volumes[full] == v
		s.mu.Unlock()
		if current {
			return v
		}
		v.op.Unlock()
	}
}

// unlock drops the entry of a volume that is whole or gone.
func (s *LiveRestores) unlock(v *halfFilled) {
	defer v.op.Unlock()
	if _, _, unusable := s.pools.locate(v.name); s.pools.IsHalfFilled(v.name) || unusable != nil && v.open != nil {
		return
	}
	if v.open != nil && !v.open.byVM {
		_ = s.close(v, v.open) // it has nothing to store
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.volumes, v.name)
}

// Create makes a volume whose data is all missing.
func (s *LiveRestores) Create(full string, size uint64, from RestoreOrigin) error {
	if err := s.pools.Level().Require(release.Level05, "a live restore"); err != nil {
		return err
	}
	label, _ := json.Marshal(from) // it cannot fail
	content, err := hydrate.NewMap(size, label)
	if err != nil {
		return errcode.Invalid.Errorf("the volume %s cannot be restored live: %w", full, err)
	}
	v := s.lock(full)
	defer s.unlock(v)
	p, name, err := s.pools.Volume(full)
	if err != nil {
		return err
	}
	if p.Has(name) { // a map would make the restore overwrite it
		return fmt.Errorf("volume %s: %w", full, pool.ErrExists)
	}
	if err := p.Import(mapName(name), uint64(len(content)), bytes.NewReader(content)); err != nil {
		return err
	}
	if err := p.Create(name, size); err != nil {
		// A creation that has failed for lack of an answer may still take effect, so the map then has to stay.
		if errors.Is(err, pool.ErrExists) || s.pools.ClusterPool(full) == nil && !p.Has(name) {
			err = errors.Join(err, p.Delete(mapName(name)))
		}
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	v.origin, v.last = from, hydrate.Status{Size: size}
	return nil
}

// OpenForVM opens a half-filled volume for writing. open opens a volume as it is, for the same VM.
func (s *LiveRestores) OpenForVM(full string, open func(full string) (block.Disk, error)) (*block.Handle, error) {
	v := s.lock(full)
	defer s.unlock(v)
	if err := s.takeFromCopy(v); err != nil {
		return nil, err
	}
	if !s.pools.IsHalfFilled(full) { // the copy has just ended
		d, err := open(full)
		if err != nil {
			return nil, err
		}
		return block.NewHandle(d, false, d.Close), nil
	}
	d, err := s.open(v, open, true)
	if err != nil {
		return nil, err
	}
	return block.NewHandle(d.Disk, false, func() error {
		v.op.Lock()
		defer v.op.Unlock()
		return s.close(v, d)
	}), nil
}

// takeFromCopy closes a volume that the copy has opened. It fails if a VM has the volume. The caller holds op.
func (s *LiveRestores) takeFromCopy(v *halfFilled) error {
	switch {
	case v.open == nil:
	case v.open.byVM:
		return fmt.Errorf("volume %s: %w", v.name, pool.ErrInUse)
	default:
		_ = s.close(v, v.open) // no guest has written, so whatever was not stored is fetched again
	}
	return nil
}

// open lays the layer over a closed volume. The caller holds op.
//
// The map is opened after the volume, and closed before it. So whoever has the volume has the newest map.
func (s *LiveRestores) open(v *halfFilled, open func(full string) (block.Disk, error), byVM bool) (_ *openVolume, err error) {
	c := hydrate.Config{}
	defer func() {
		for _, d := range []block.Disk{c.Map, c.Volume} {
			if err != nil && d != nil {
				err = errors.Join(err, d.Close())
			}
		}
	}()
	if c.Volume, err = open(v.name); err != nil {
		return nil, err
	}
	in := poolOf(v.name) + "/"
	if c.Map, err = open(in + mapName(v.name[len(in):])); err != nil {
		return nil, err
	}
	var origin RestoreOrigin
	if c.Header, err = hydrate.ReadHeader(c.Map); err == nil {
		err = json.Unmarshal(c.Header.Label, &origin)
	}
	if err != nil {
		return nil, fmt.Errorf("volume %s: %w", v.name, err)
	}
	c.Source, c.Pacer, c.OnDemand = lateSource{s.source, origin}, s.pacerOf(origin.Target), origin.OnDemand

	d := &openVolume{byVM: byVM}
	d.mapHeap, d.fetchHeap = hydrate.Heap(c.Header)
	if !s.heap.Take(d.mapHeap + d.fetchHeap) {
		return nil, fmt.Errorf("volume %s: its live restore: %w", v.name, budget.ErrExceeded)
	}
	if d.Disk, err = hydrate.Open(c); err != nil {
		s.heap.Give(d.mapHeap + d.fetchHeap)
		return nil, fmt.Errorf("volume %s: %w", v.name, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	v.origin, v.open = origin, d
	return d, nil
}

// close closes the layer of a volume. The caller holds op.
func (s *LiveRestores) close(v *halfFilled, d *openVolume) error {
	err := d.Close()
	s.heap.Give(d.mapHeap + d.fetchHeap)
	s.mu.Lock()
	defer s.mu.Unlock()
	v.last, v.open = d.Status(), nil
	return err
}

func (s *LiveRestores) pacerOf(target string) *hydrate.Pacer {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pacers[target] == nil {
		s.pacers[target] = hydrate.NewPacer()
	}
	return s.pacers[target]
}

// use returns the layer of a volume, and opens it unless a VM has. The caller holds op.
func (s *LiveRestores) use(v *halfFilled) (*openVolume, error) {
	s.mu.Lock()
	closed := s.closed
	s.mu.Unlock()
	switch _, _, unusable := s.pools.locate(v.name); {
	case closed:
		return nil, errdefs.ErrClosing
	case unusable != nil: // it must not pass for a deletion of the volume
		return nil, unusable
	case !s.pools.IsHalfFilled(v.name):
		return nil, fmt.Errorf("volume %s: %w", v.name, pool.ErrAbsent)
	case v.open != nil:
		return v.open, nil
	}
	return s.open(v, func(full string) (block.Disk, error) {
		p, name, err := s.pools.locate(full)
		if err != nil {
			return nil, err
		}
		d, err := p.Volume(name)
		if err != nil {
			return nil, err
		}
		h := block.NewHandle(d, false, d.Close)
		s.pools.share(h, full, "the live restore of "+v.name)
		return h, nil
	}, false)
}

// Load returns the status of a half-filled volume, and reads its map if this node has not yet.
func (s *LiveRestores) Load(full string) (RestoreStatus, error) {
	if status, known := s.Status(full); known {
		return status, nil
	}
	v := s.lock(full)
	defer s.unlock(v)
	d, err := s.use(v)
	if err != nil {
		return RestoreStatus{}, err
	}
	status := RestoreStatus{v.origin, d.Status()}
	if !d.byVM {
		err = s.close(v, d)
	}
	return status, err
}

// Status describes a half-filled volume whose map this node has read. It waits for no disk.
func (s *LiveRestores) Status(full string) (_ RestoreStatus, known bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := s.volumes[full]
	switch {
	case v == nil || v.origin.Restore == "":
		return RestoreStatus{}, false
	case v.open != nil:
		return RestoreStatus{v.origin, v.open.Status()}, true
	}
	return RestoreStatus{v.origin, v.last}, true
}

// Copy fetches all that a volume lacks, and then deletes its map. It fails with pool.ErrAbsent if the volume is deleted
// meanwhile. Calls for one volume must not overlap.
func (s *LiveRestores) Copy(ctx context.Context, full string) error {
	for {
		v := s.lock(full)
		d, err := s.use(v)
		s.unlock(v)
		if err != nil {
			return err
		}
		err = d.Copy(ctx, func() error { return s.CheckRoom(full) })
		if err = s.endCopy(full, d, err); !errors.Is(err, hydrate.ErrClosed) { // else its VM has started or stopped
			return err
		}
	}
}

// CheckRoom fails if a volume's pool has only the space that an import leaves to the running VMs.
func (s *LiveRestores) CheckRoom(full string) error {
	_, err := s.Room(poolOf(full))
	return err
}

// Room returns how many bytes restores may still add to a pool. It fails as CheckRoom does.
func (s *LiveRestores) Room(poolName string) (uint64, error) {
	p, _, err := s.pools.locate(poolName + "/")
	if err != nil {
		return 0, err
	}
	all, free := p.Space()
	if free < pool.ImportReserve(all) {
		return 0, errcode.NoSpace.Errorf("the pool %s has only the space left that is reserved for the writes of running VMs", poolName)
	}
	return free - pool.ImportReserve(all), nil
}

// endCopy takes the result of a layer's Copy.
func (s *LiveRestores) endCopy(full string, d *openVolume, err error) error {
	v := s.lock(full)
	defer s.unlock(v)
	if v.open != d {
		return hydrate.ErrClosed
	}
	if err == nil {
		err = d.Finish()
	}
	if err == nil {
		s.heap.Give(d.fetchHeap)
		d.fetchHeap = 0
	}
	if !d.byVM {
		err = errors.Join(err, s.close(v, d))
	}
	if err != nil {
		return err
	}
	p, name, err := s.pools.locate(full)
	if err != nil {
		return err
	}
	return p.Delete(mapName(name))
}

// Discard deletes a half-filled volume and its map for good. In the trash the volume would lose its map, and could
// come back as if it were whole.
func (s *LiveRestores) Discard(full string) error {
	v := s.lock(full)
	defer s.unlock(v)
	p, name, err := s.pools.locate(full)
	if err == nil {
		err = s.takeFromCopy(v)
	}
	if err != nil {
		return err
	}
	for _, volume := range []string{name, mapName(name)} {
		if err := p.Delete(volume); err != nil && !errors.Is(err, pool.ErrAbsent) {
			return err
		}
	}
	return nil
}

func (s *LiveRestores) names() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.volumes))
}

// Forget drops what this node knows about the volumes that another node has filled or deleted.
func (s *LiveRestores) Forget() {
	for _, full := range s.names() {
		if !s.pools.IsHalfFilled(full) {
			s.unlock(s.lock(full))
		}
	}
}

// shutDown closes the volumes that the copies have open, before their pools are closed.
func (s *LiveRestores) shutDown() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	for _, full := range s.names() {
		v := s.lock(full)
		_ = s.takeFromCopy(v) // a VM that did not stop in time keeps its volume
		s.unlock(v)
	}
}

// lateSource looks its source up for each call, since a VM may start before the node's management.
type lateSource struct {
	find   RestoreSource
	origin RestoreOrigin
}

func (l lateSource) ReadAt(ctx context.Context, p []byte, at uint64) error {
	source, err := l.find(l.origin)
	if err != nil {
		return err
	}
	return source.ReadAt(ctx, p, at)
}

func (l lateSource) NextData(ctx context.Context, at uint64) (uint64, error) {
	source, err := l.find(l.origin)
	if err != nil {
		return 0, err
	}
	return source.NextData(ctx, at)
}
