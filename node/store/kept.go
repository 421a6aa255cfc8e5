package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"ringo/api/bundle"
	"ringo/node/inventory"
	"ringo/node/storage/hostdisk"
	"ringo/storage/state"
)

// Kept is the stored record as a live restart hands it over. With it the next start resumes the guests before it has
// the disk of node.state.
type Kept struct {
	Text     []byte
	Capacity uint64
}

// Freeze returns the stored record, and keeps all writers waiting until thaw is called.
func (s *Store) Freeze(ctx context.Context) (k *Kept, thaw func(), err error) {
	var kept *Kept
	locked := make(chan error)
	go func() {
		s.mu.Lock()
		err := s.settle()
		if err == nil {
			kept = &Kept{Text: s.disk.Text(), Capacity: s.disk.Capacity()} // Text waits for a write of the logs, which may hang
		}
		select {
		case locked <- err:
		case <-ctx.Done():
			s.mu.Unlock()
		}
	}()
	select {
	case err = <-locked:
	case <-ctx.Done():
		return nil, nil, fmt.Errorf("the node's settings are not stored: %w", ctx.Err())
	}
	if err != nil {
		s.mu.Unlock()
		return nil, nil, err
	}
	return kept, s.mu.Unlock, nil
}

// settle makes sure that the disk has the record that is in memory. The caller holds mu.
func (s *Store) settle() error {
	if s.disk == nil {
		return ErrStateless
	}
	if !s.unsure {
		return nil
	}
	if err := s.disk.Save(s.disk.Text()); err != nil {
		return fmt.Errorf("the node's settings are not stored: %w", err)
	}
	s.unsure = false
	return nil
}

// LoadKept is Load without a disk. Changes wait until OpenDisk.
func (c *Config) LoadKept(b *bundle.Bundle, k *Kept, inv *inventory.Current) error {
	var r record
	if r.decode(k.Text) == nil { // else load reports it
		inv.Restore(r.Inventory)
	}
	s := &c.store
	s.awaited = &awaitedDisk{kept: *k, opened: make(chan struct{})}
	err := c.load(b, inv, func() bool {
		s.disk, s.device = s.awaited, s.awaited
		return false
	})
	s.awaited.waits = true
	return err
}

// OpenDisk completes LoadKept, once the machine's drivers have started. After an error nothing can be stored.
func (c *Config) OpenDisk(disks *hostdisk.Disks) error {
	s := &c.store
	kept := s.awaited
	disk, device, _, err := s.open(disks)
	if disk != nil {
		err = nil // it is logged
	}
	if disk != nil && !bytes.Equal(disk.Text(), kept.kept.Text) {
		err = errors.Join(fmt.Errorf("%w: node.state has changed during the live restart", ErrUnusable), device.Close())
		s.mirror.Store(nil)
	}
	if err == nil {
		kept.Keeper, kept.device = disk, device
	}
	kept.err = err
	close(kept.opened)
	return s.fail(err)
}

// awaitedDisk is node.state from LoadKept on. Only Text, Capacity and Save may be called before OpenDisk has succeeded.
type awaitedDisk struct {
	kept   Kept
	waits  bool          // false during LoadKept, which runs on the goroutine that will call OpenDisk
	opened chan struct{} // closed when the fields below are set

	state.Keeper
	device io.Closer
	err    error
}

func (d *awaitedDisk) isOpen() bool {
	select {
	case <-d.opened:
		return d.err == nil
	default:
		return false
	}
}

// Text implements state.Keeper.
func (d *awaitedDisk) Text() []byte {
	if d.isOpen() {
		return d.Keeper.Text()
	}
	return d.kept.Text
}

// Capacity implements state.Keeper.
func (d *awaitedDisk) Capacity() uint64 {
	if d.isOpen() {
		return d.Keeper.Capacity()
	}
	return d.kept.Capacity
}

// Save implements state.Keeper.
func (d *awaitedDisk) Save(text []byte) error {
	if !d.waits {
		return errors.New("its disk is not open yet")
	}
	<-d.opened
	if d.err != nil {
		return d.err
	}
	return d.Keeper.Save(text)
}

// Close implements io.Closer.
func (d *awaitedDisk) Close() error {
	if !d.isOpen() {
		return nil
	}
	return d.device.Close()
}
