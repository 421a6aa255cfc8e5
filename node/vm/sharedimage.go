package vm

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"ringo/api/bundle"
	"ringo/node/storage"
	"ringo/storage/block"
)

// A qcow2 image on a LUN stays where it is during a live migration, but each node keeps the
// image's tables in memory. So the source flushes them once the VM is frozen, and the destination
// reads them only after it has fenced the source.

// IsSharedImage reports whether a disk is such an image.
func IsSharedImage(d bundle.Disk) bool {
	return d.SAN != "" && d.Format == bundle.FormatQcow2 && !d.ReadOnly
}

// flushSharedImages flushes the images' tables on the source.
func (s *Backends) flushSharedImages(ctx context.Context) error {
	images := s.handles(IsSharedImage)
	done := make(chan error, 1)
	go func() { done <- flush(images) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("VM %s: its qcow2 image was not flushed: %w", s.vm.Name(), ctx.Err())
	}
}

// pendingImage is an image on the destination. It accepts no requests before load.
type pendingImage struct {
	info  block.Info
	lun   *block.Handle
	open  func() (*block.Handle, error)
	image atomic.Pointer[block.Handle]
}

// openPending opens the LUN of a shared image, and reads only the image's geometry.
func (s *Backends) openPending(b *bundle.Bundle, d *bundle.Disk) (*pendingImage, error) {
	lun, err := s.openLUN(d, true)
	if err != nil {
		return nil, err
	}
	// The image closes the disk under it, and the LUN outlives it.
	borrow := func(readOnly bool) *block.Handle { return block.NewHandle(lun, readOnly, nil) }
	peek, err := storage.OpenQcow2(b, d, borrow(true), s.vm.heap)
	if err != nil {
		return nil, errors.Join(err, lun.Close())
	}
	p := &pendingImage{info: peek.Info(), lun: lun, open: func() (*block.Handle, error) { return storage.OpenQcow2(b, d, borrow(false), s.vm.heap) }}
	writable := !lun.Info().ReadOnly
	p.info.ReadOnly, p.info.Discard, p.info.Zeroes = !writable, writable, writable
	_ = peek.Close() // it has written nothing
	return p, nil
}

// loadPending reads the tables of the shared images of a VM that has arrived.
func (s *Backends) loadPending() error {
	s.mu.Lock()
	images := s.pending
	s.pending = nil
	s.mu.Unlock()
	for _, p := range images {
		image, err := p.open()
		if err != nil {
			return err
		}
		p.image.Store(image)
	}
	return nil
}

// Info implements block.Disk.
func (p *pendingImage) Info() block.Info { return p.info }

// Submit implements block.Disk.
func (p *pendingImage) Submit(queue int, batch []*block.Request) {
	if image := p.image.Load(); image != nil {
		image.Submit(queue, batch)
		return
	}
	for _, r := range batch {
		r.Finish(block.ErrFenced, false)
	}
}

// Abort implements block.Disk.
func (p *pendingImage) Abort(mine func(*block.Request) bool) {
	if image := p.image.Load(); image != nil {
		image.Abort(mine)
	}
}

// NextData implements block.Disk. It reports no holes, since the image may not be loaded yet.
func (p *pendingImage) NextData(at uint64) (start, length uint64) { return block.AllData(p, at) }

// OnResize implements block.Disk. The size is fixed.
func (p *pendingImage) OnResize(func()) {}

// Close implements block.Disk.
func (p *pendingImage) Close() (err error) {
	if image := p.image.Load(); image != nil {
		err = image.Close()
	}
	return errors.Join(err, p.lun.Close())
}
