package snapshot

import (
	"fmt"
	"strings"

	"ringo/node/storage"
	"ringo/storage/block"
	"ringo/storage/checkpoint"
	"ringo/storage/clusterpool"
)

// header is the description in a checkpoint. Another node may replace a checkpoint in a cluster pool, so it is valid only
// for one generation of the volume.
type header struct {
	generation clusterpool.Generation
	about      *checkpoint.About
}

// generation returns the present generation of the volume POOL/NAME, which is zero in a plain pool.
func (m *Manager) generation(full string) (clusterpool.Generation, error) {
	p := m.env.Pools.SlabPool(full)
	if p == nil {
		return clusterpool.Generation{}, nil
	}
	_, volume, _ := strings.Cut(full, "/")
	return p.Generation(volume)
}

// header reads the description in a checkpoint, once.
func (m *Manager) header(p storage.Store, full, volume string) (*checkpoint.About, error) {
	generation, err := m.generation(full)
	if err != nil {
		return nil, err
	}
	if a := m.cachedHeader(full, generation); a != nil {
		return a, nil
	}
	if slabs := m.env.Pools.SlabPool(full); slabs != nil && slabs.HostOf(volume) != "" {
		return m.readEmbeddedHeaders(slabs, PoolOf(full), volume)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if a := m.cachedHeader(full, generation); a != nil {
		return a, nil
	}
	d, err := p.Volume(volume)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	return m.readHeader(full, generation, d)
}

// readEmbeddedHeaders returns the description in an embedded checkpoint, and caches those of its neighbours too. It may wait
// for another node, so it runs without mu. The generations tell a description that has become obsolete meanwhile.
func (m *Manager) readEmbeddedHeaders(p *clusterpool.Pool, in, volume string) (about *checkpoint.About, err error) {
	wanted := func(name string, g clusterpool.Generation) bool { return m.cachedHeader(in+"/"+name, g) == nil }
	failed := p.ReadEmbedded(volume, wanted, func(name string, g clusterpool.Generation, d block.Disk) {
		a, damaged := m.readHeader(in+"/"+name, g, d)
		if name == volume {
			about, err = a, damaged
		}
	})
	if failed != nil {
		return nil, failed
	}
	return about, err
}

// readHeader reads a description into the cache.
func (m *Manager) readHeader(full string, generation clusterpool.Generation, d block.Disk) (*checkpoint.About, error) {
	f, err := checkpoint.Open(d)
	if err != nil {
		return nil, fmt.Errorf("volume %s: %w", full, err)
	}
	about := f.About // the file would keep its disk alive
	m.headers.Store(full, header{generation, &about})
	return &about, nil
}

// cachedHeader is nil unless header has read the checkpoint. It waits for no disk.
func (m *Manager) cachedHeader(full string, generation clusterpool.Generation) *checkpoint.About {
	if h, ok := m.headers.Load(full); ok && h.(header).generation == generation {
		return h.(header).about
	}
	return nil
}

func (m *Manager) forgetHeader(full string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.headers.Delete(full)
}
