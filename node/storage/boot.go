package storage

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/boot"
	"ringo/hv"
	"ringo/storage/block"
	"ringo/storage/pool"
)

// kernels are the volumes that running VMs were booted from, and are again after a reset. Several
// VMs may share one, though a volume can be opened only once.
type kernels struct {
	mu    sync.Mutex
	files map[string]*volumeFile
}

// volumeFile is a file that fills a volume, padded with zeroes.
type volumeFile struct {
	io.ReaderAt
	disk  block.Disk
	users int
	close func() error
}

// Size returns the volume's size.
func (f *volumeFile) Size() int64 { return int64(f.disk.Info().Size) }

// volumeFile opens a volume to read what boots. The caller closes it.
func (s *Backends) volumeFile(full string) (*volumeFile, error) {
	if err := s.pools.CheckWhole(full); err != nil {
		return nil, err
	}
	if p := s.pools.SlabPool(full); p != nil { // such a pool supports several readers by itself
		_, name, _ := strings.Cut(full, "/")
		d, err := p.OpenReadOnly(name)
		if err != nil {
			return nil, explainNoFile(full, err)
		}
		return &volumeFile{ReaderAt: block.Reader(d), disk: d, close: d.Close}, nil
	}
	l := &s.kernels
	l.mu.Lock()
	defer l.mu.Unlock()
	if f := l.files[full]; f != nil {
		f.users++
		return f, nil
	}
	p, name, err := s.pools.Volume(full)
	if err != nil {
		return nil, fmt.Errorf("volume %s: %w", full, err)
	}
	d, err := p.Volume(name)
	if err != nil {
		return nil, explainNoFile(full, err)
	}
	f := &volumeFile{ReaderAt: block.Reader(d), disk: d, users: 1}
	f.close = func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		f.users--
		if f.users > 0 {
			return nil
		}
		delete(l.files, full)
		return d.Close()
	}
	if l.files == nil {
		l.files = map[string]*volumeFile{}
	}
	l.files[full] = f
	return f, nil
}

func explainNoFile(full string, err error) error {
	if errors.Is(err, pool.ErrAbsent) {
		return errcode.WithRemedy(fmt.Errorf("volume %s: %w", full, pool.ErrAbsent), remedy.UploadVolume.For(full))
	}
	return fmt.Errorf("volume %s: %w", full, err)
}

// BootFiles opens a VM's kernel, initrd and modules.
func (s *Backends) BootFiles(b *bundle.Bundle, d *bundle.VM) (*hv.Files, error) {
	var opened []*volumeFile
	f := &hv.Files{Close: func() (err error) {
		for _, v := range opened {
			err = errors.Join(err, v.close())
		}
		return err
	}}
	var errs []error
	open := func(key, source string) boot.File {
		volume, ok := bundle.VolumeOf(source)
		if !ok {
			data, err := fileOf(b, source)
			if err != nil {
				errs = append(errs, d.Problem(key, bundle.ErrNoFile, "%q", source))
			}
			return boot.Bytes(data)
		}
		v, err := s.volumeFile(volume)
		if err != nil {
			errs = append(errs, d.Problem(key, bundle.ErrValue, "%s", advice.Text(err)))
			return nil
		}
		opened = append(opened, v)
		return v
	}
	f.Kernel = open("kernel", d.Kernel)
	if d.Initrd != "" {
		f.Initrd = open("initrd", d.Initrd)
	}
	for _, m := range d.Modules {
		f.Modules = append(f.Modules, open("modules", m.File))
	}
	if len(errs) > 0 {
		return nil, errors.Join(append(errs, f.Close())...)
	}
	return f, nil
}

// CheckBootVolume says why a VM could not boot from a volume.
func (s *Backends) CheckBootVolume(full string) error {
	f, err := s.volumeFile(full)
	if err != nil {
		return err
	}
	return f.close()
}
