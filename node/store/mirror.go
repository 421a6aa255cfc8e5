package store

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"ringo/api/bundle"
	"ringo/internal/oplock"
	"ringo/internal/release"
	"ringo/node/errdefs"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/qos"
	"ringo/storage/state"
)

// A node.state that begins with mirrorPrefix names no device: the settings are on each partition that has their
// seal. So a disk can be added or replaced without a change of the bundle.
const (
	mirrorPrefix = "mirror-"
	// MirrorCopies is how many disks have such settings, once there has been a second.
	MirrorCopies = 2
)

// NewMirrorName returns a new value of node.state for an installation.
func NewMirrorName() string { return mirrorPrefix + strings.ToLower(rand.Text()[:12]) }

// IsMirrorName reports whether a value of node.state names a mirror.
func IsMirrorName(name string) bool { return strings.HasPrefix(name, mirrorPrefix) }

// isSingleDisk reports whether stored settings have record.SingleDisk, without parsing them.
func isSingleDisk(text []byte) bool { return bytes.Contains(text, []byte("\nsingle-disk: true\n")) }

// HasWholeMirror reports whether the machine has all disks of the mirror with a name, so that a start need not wait for
// another.
func HasWholeMirror(disks *hostdisk.Disks, name string) bool {
	found := partitionsWithSettings(disks)
	return len(found) >= MirrorCopies || slices.ContainsFunc(found, func(at hostdisk.Location) bool {
		text, _ := readStored(at)
		return hasSeal(text, name+"/") && isSingleDisk(text)
	})
}

// CreateMirror writes the first settings of a node with a bundle to one or two empty partitions.
func CreateMirror(b *bundle.Bundle, partitions ...block.Disk) error {
	first := record{Format: formatVersion, Seal: sealOf(b), Level: release.Newest, SingleDisk: len(partitions) == 1}
	text, err := first.encode(b.Config(), b.Config(), nil)
	if err != nil {
		return err
	}
	var copies []*state.Copy
	var lost error
	for _, d := range partitions {
		c, err := state.OpenCopy(d)
		if err != nil {
			return err
		}
		c.Lost, copies = func(err error) { lost = err }, append(copies, c)
	}
	m := state.NewMirror(copies, len(copies))
	err = errors.Join(m.Save(text), m.WriteSpare(make([]byte, m.SpareSize()), 0), m.WriteCache(nil), state.EraseLog(m))
	return errors.Join(err, lost)
}

// Mirror is node.state on the boot disks of an installed node. Any goroutine may use it.
type Mirror struct {
	store  *Store
	disks  *hostdisk.Disks
	mirror *state.Mirror

	joining oplock.Mutex // one disk at a time
	single  atomic.Bool  // see IsSingle

	mu     sync.Mutex // protects the fields below
	halves []*half
	rival  string // a partition whose settings have diverged from the mirror's
	closed bool
}

// half is one of the partitions of a Mirror.
type half struct {
	at     hostdisk.Location
	device block.Disk
	copy   *state.Copy
}

// Mirror returns the mirror of the settings; nil unless node.state is mirrored and could be read.
func (s *Store) Mirror() *Mirror { return s.mirror.Load() }

// partitionsWithSettings lists the partitions with the settings of any node.
func partitionsWithSettings(disks *hostdisk.Disks) (all []hostdisk.Location) {
	for _, h := range disks.Headers() {
		if h.Settings && h.At != h.At.Whole() { // the middle of a disk may be where a partition begins
			all = append(all, h.At)
		}
	}
	return all
}

// sealed lists the partitions with this node's settings.
func (m *Mirror) sealed() (all []hostdisk.Location) {
	for _, at := range partitionsWithSettings(m.disks) {
		if text, _ := readStored(at); hasSeal(text, m.store.seal) {
			all = append(all, at)
		}
	}
	return all
}

// openMirror opens all partitions that have the node's seal, and repairs the outdated ones. It leaves a diverged one as
// it is.
func (s *Store) openMirror(disks *hostdisk.Disks) (state.Keeper, io.Closer, error) {
	m := &Mirror{store: s, disks: disks}
	newest, err := m.openAll()
	if err != nil {
		return nil, nil, err
	}
	if err := m.closeAll(); err != nil { // disks are renamed while none is open
		return nil, nil, err
	}
	s.restoreNames(disks, newest.at)
	if newest, err = m.openAll(); err != nil {
		return nil, nil, err
	}
	var copies []*state.Copy
	for _, h := range m.list() {
		if newest.copy.Supersedes(h.copy) {
			copies = append(copies, h.copy)
			continue
		}
		m.rival = h.at.String()
		s.log.Errorf("node.state: %s and %s differ: %v. The node uses the first, and leaves the second as it is", newest.at, h.at, state.ErrDiverged)
		m.drop(h)
	}
	m.single.Store(isSingleDisk(newest.copy.Text()))
	m.mirror = state.NewMirror(copies, m.wanted())
	if err := m.mirror.Repair(); err != nil {
		s.log.Errorf("node.state: %v", err)
	}
	s.mirror.Store(m)
	return m.mirror, m, nil
}

// openAll opens the partitions that can be read, and returns the one with the latest settings.
func (m *Mirror) openAll() (*half, error) {
	var copies []*state.Copy
	failures := errors.New("no disk has this node's settings")
	for _, at := range m.sealed() {
		h, err := m.open(at)
		failures = errors.Join(failures, err)
		if err == nil {
			m.halves, copies = append(m.halves, h), append(copies, h.copy)
		}
	}
	if len(copies) == 0 {
		return nil, failures
	}
	newest, _ := state.Newest(copies)
	return m.halves[slices.Index(copies, newest)], nil
}

func (m *Mirror) open(at hostdisk.Location) (*half, error) {
	d, err := m.disks.Open(at, user, false)
	if err != nil {
		return nil, err
	}
	h := &half{at: at, device: d}
	if h.copy, err = state.OpenCopy(qos.Priority(d)); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", at, err), d.Close())
	}
	h.copy.Lost = func(why error) {
		m.store.log.Errorf("node.state: continues without %s: %v", at, why)
		m.drop(h)
	}
	return h, nil
}

func (m *Mirror) list() []*half {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.halves
}

// drop forgets a partition. It is free again when its requests have ended.
func (m *Mirror) drop(h *half) {
	h.copy.Leave()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.halves = slices.DeleteFunc(slices.Clone(m.halves), func(o *half) bool { return o == h })
	go h.device.Close()
}

// Partitions lists the partitions that have the latest settings.
func (m *Mirror) Partitions() (all []hostdisk.Location) {
	for _, h := range m.list() {
		all = append(all, h.at)
	}
	return all
}

// IsSingle reports whether the node was installed on one disk, and has not got a second.
func (m *Mirror) IsSingle() bool { return m.single.Load() }

// wanted returns how many partitions the mirror should have.
func (m *Mirror) wanted() int {
	if m.IsSingle() {
		return 1
	}
	return MirrorCopies
}

// Diverged names the partition that was last found to have diverged; "" if there is none.
func (m *Mirror) Diverged() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.rival
}

// Review drops the partitions that cannot be read, and rejoins the ones that work again.
func (m *Mirror) Review() {
	for _, h := range m.list() {
		if _, _, err := state.Probe(h.device); err != nil && !errors.Is(err, block.ErrMedium) && len(m.list()) > 1 {
			h.copy.Lost(err)
		}
	}
	if len(m.list()) >= m.wanted() {
		return
	}
	rival := ""
	for _, at := range m.sealed() {
		if errors.Is(m.Join(at), state.ErrDiverged) {
			rival = at.String()
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.rival = rival
}

// Join gives the settings to a partition that is empty, or has outdated ones. From then on the mirror wants two disks.
func (m *Mirror) Join(at hostdisk.Location) error {
	m.joining.Lock()
	defer m.joining.Unlock()
	if !m.IsSingle() {
		return m.join(at)
	}
	// The record changes first. So after a power cut, the node never has two disks without watching both.
	err := m.storeSingle(false)
	if err == nil {
		m.mirror.SetCount(MirrorCopies)
		err = m.join(at)
	}
	if err != nil {
		m.mirror.SetCount(1)
		return errors.Join(err, m.storeSingle(true))
	}
	m.single.Store(false)
	return nil
}

func (m *Mirror) storeSingle(single bool) error {
	s := m.store
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return s.err
	}
	s.singleDisk = single
	return s.write(s.text, s.migrations)
}

// join is Join for a caller that holds joining.
func (m *Mirror) join(at hostdisk.Location) error {
	if slices.ContainsFunc(m.list(), func(h *half) bool { return h.at.String() == at.String() }) {
		return nil
	}
	h, err := m.open(at)
	if err != nil {
		return err
	}
	m.mu.Lock()
	closed := m.closed
	m.mu.Unlock()
	if closed {
		return errors.Join(errdefs.ErrClosing, h.device.Close())
	}
	if err := m.mirror.Join(h.copy); err != nil {
		return errors.Join(err, h.device.Close())
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return errors.Join(errdefs.ErrClosing, h.device.Close())
	}
	m.halves = append(slices.Clip(m.halves), h)
	m.store.log.Infof("node.state: %s has the latest settings now", at)
	return nil
}

func (m *Mirror) closeAll() (err error) {
	m.mu.Lock()
	halves := m.halves
	m.halves = nil
	m.mu.Unlock()
	for _, h := range halves {
		err = errors.Join(err, h.device.Close())
	}
	return err
}

// Close gives the partitions back.
func (m *Mirror) Close() error {
	m.mu.Lock()
	m.closed = true
	m.mu.Unlock()
	return m.closeAll()
}
