package localpool

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/route"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/part"
	"ringo/storage/sector512"
	"ringo/storage/state"
)

const (
	block4K = 4096
	// probeInterval is how often a disk is read, so that the loss of an idle one is noticed.
	probeInterval = 10 * time.Second
)

// A member is an open disk of a pool. The log writes its catalog, and its route carries the volumes' data.
type member struct {
	id   catalog.ID
	disk Disk
	data block.Disk // disk, with sectors of 512 bytes
	copy *state.Copy
	// route is the Manager's access to the disk. Its requests fail once the member is lost.
	route  *route.Local
	lost   atomic.Bool
	closed atomic.Bool
}

// with512 emulates sectors of 512 bytes on a disk with larger ones, so that a pool can mix disks and hold any guest's
// image.
func with512(d block.Disk) block.Disk {
	if d.Info().Sector == sector512.Sector {
		return d
	}
	emulated := block.NewHandle(d, false, d.Close)
	emulated.Interpose(func(d block.Disk) block.Disk { return sector512.New(d) })
	return emulated
}

// openMember opens a disk and reads its catalog.
func openMember(env *Env, name string, id catalog.ID) (*member, error) {
	d, err := env.Open(name, id)
	if err != nil {
		return nil, err
	}
	m := &member{id: id, disk: d, data: with512(d.Disk)}
	m.route = &route.Local{Disk: gate{m}}
	area, err := part.New(d, catalogOffset, catalogSize)
	if err == nil {
		m.copy, err = state.OpenCopy(area)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", d.Name, err), m.data.Close())
	}
	m.copy.Lost = func(why error) {
		env.Manager.Warnf("the disk %s is taken out of its pool until it works again: %v", d.Name, why)
		m.lose()
	}
	return m, nil
}

// lose makes all further requests fail. It sends one itself, so that the route notices at once.
func (m *member) lose() {
	m.lost.Store(true)
	_ = block.ReadAt(m.route, make([]byte, block4K), 0)
}

func (m *member) abort() {
	m.disk.Disk.Abort(func(*block.Request) bool { return true })
}

func (m *member) close() error {
	m.lost.Store(true)
	m.copy.Leave()
	if m.closed.Swap(true) {
		return nil
	}
	m.abort()
	return m.data.Close()
}

// probe reads the disk from time to time, until it is lost.
func (m *member) probe(ctx context.Context) {
	for wait.Sleep(ctx, probeInterval) && !m.lost.Load() {
		if err := block.ReadAt(m.route, make([]byte, block4K), 0); err != nil && !errors.Is(err, block.ErrMedium) && !errors.Is(err, block.ErrUnanswered) {
			m.lose()
		}
	}
}

// A gate passes the route's requests to a member's disk until the member is lost. That keeps data from a disk whose
// catalog is outdated.
type gate struct{ member *member }

func (g gate) Info() block.Info { return g.member.data.Info() }
func (g gate) Close() error     { return nil }

func (g gate) Submit(queue int, batch []*block.Request) {
	if !g.member.lost.Load() {
		g.member.data.Submit(queue, batch)
		return
	}
	for _, r := range batch {
		r.Finish(block.ErrGone, false)
	}
}

func (g gate) Abort(mine func(*block.Request) bool) {
	g.member.data.Abort(mine)
}

func (g gate) NextData(at uint64) (start, length uint64) { return block.AllData(g, at) }
func (g gate) OnResize(f func())                         { g.member.data.OnResize(f) }

// open implements clusterpool.Env.Open.
func (p *Pool) open(ctx context.Context, l *catalog.LUN, _ int) (block.Registry, func() error, error) {
	if l.ID == 0 { // the disk is about to be added, and has no header yet
		d, err := p.env.Open(l.Name, 0)
		if err != nil {
			return nil, nil, err
		}
		data := with512(d.Disk)
		return &route.Local{Disk: data}, data.Close, nil
	}
	m, err := p.attach(ctx, l.ID)
	if err != nil {
		return nil, nil, err
	}
	return m.route, m.close, nil
}

// admit completes the addition of a disk that already has its header. It erases the catalog of any earlier pool,
// commits the addition, and then writes this pool's catalog to the disk.
func (p *Pool) admit(ctx context.Context, l *catalog.LUN, commit func() error) error {
	d, err := p.env.Open(l.Name, l.ID)
	if err != nil {
		return err
	}
	if err := errors.Join(block.WriteAt(d, make([]byte, catalogSize), catalogOffset), block.Sync(d), d.Close()); err != nil {
		return err
	}
	if err := commit(); err != nil {
		return err
	}
	_, err = p.attach(ctx, l.ID)
	return err
}

// attach returns the member for a disk. If the disk is not a working member, attach opens it and brings its catalog up
// to date first.
func (p *Pool) attach(ctx context.Context, id catalog.ID) (*member, error) {
	m, unlock := p.lockMember(id)
	defer unlock()
	if m != nil && !m.lost.Load() {
		return m, nil
	}
	if m != nil {
		_ = m.close() // it has failed before
	}
	r := p.log.latest()
	lun := r.Catalog.LUNs[id]
	if lun == nil || p.life.Err() != nil {
		return nil, errClosed
	}
	m, err := openMember(&p.env, lun.Name, id)
	if err != nil {
		return nil, err
	}
	if err := p.join(m); err != nil {
		return nil, errors.Join(err, m.close())
	}
	if !p.addMember(m) {
		return nil, errors.Join(errClosed, m.close())
	}
	if lun.Name != m.disk.Name || r.Stable[id] != m.disk.Stable || slices.Contains(r.Ignored, id) {
		err = p.log.change(ctx, func(r *record) error {
			r.heed(id)
			r.nameDisks(map[catalog.ID]Disk{id: m.disk}, false)
			return nil
		})
	}
	return m, err
}

// join writes the current catalog to a disk. A test write comes first: a disk that fails all writes must not reach the
// mirror, where each failed attempt would begin a new branch.
func (p *Pool) join(m *member) error {
	if !p.log.mirror.Accepts(m.copy) {
		err := fmt.Errorf("%s and the pool's other disks differ: %w. It is left as it is", m.disk.Name, state.ErrDiverged)
		return errcode.WithRemedy(err, remedy.ReaddDisk)
	}
	if err := block.WriteAt(m.data, make([]byte, block4K), slab.Scratch); err != nil {
		return err
	}
	return p.log.mirror.Join(m.copy)
}
