package clusterpool

import (
	"fmt"
	"strings"
	"sync"

	"ringo/internal/oplock"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/pool"
)

// content is the private pool of a volume, with the disks that are open in it.
type content struct {
	pool *pool.Pool
	disk block.Disk    // holds the private pool: the mirror, or its decrypted view
	base *block.Handle // the template of a linked clone; nil for any other volume

	// reading is held while an embedded volume is read or deleted, since a pool deletes no volume that is open.
	reading oplock.Mutex

	mu     oplock.Mutex // protects the fields below
	disks  map[string]*innerDisk
	closed bool
}

// innerDisk is a disk of the private pool. Any number of readers share it with at most one writer.
type innerDisk struct {
	*pool.Disk
	users  int
	writer bool
}

// access is the way in which a disk is opened.
type access int

const (
	reading access = iota // refused while it has a writer
	resting               // reading beside a writer that writes nothing meanwhile
	writing
)

// newContent prepares a volume's content, and opens its template if it has one. The caller then opens the private pool
// on content.disk.
func (m *Manager) newContent(v *catalog.Volume, mirror block.Disk, revocable bool) (*content, error) {
	disk, err := m.decrypted(v, mirror)
	if err != nil {
		return nil, err
	}
	c := &content{disk: disk, disks: map[string]*innerDisk{}}
	if v.Base == 0 {
		return c, nil
	}
	if c.base, err = m.openShared(v.Base, "", revocable); err != nil {
		return nil, fmt.Errorf("its template: %w", err)
	}
	return c, nil
}

func (c *content) baseDisk() block.Disk {
	if c.base == nil {
		return nil
	}
	return c.base
}

// innerName is the name in the private pool of a volume, of one of its snapshots, or of a volume that is embedded in it.
func innerName(snapshot string) string {
	if isEmbedded(snapshot) {
		return snapshot
	}
	return strings.TrimSuffix(mainName+"@"+snapshot, "@")
}

// open opens the volume, or one of its snapshots. Closing the handle also calls release.
func (c *content) open(snapshot string, how access, release func()) (*block.Handle, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	name := innerName(snapshot)
	d := c.disks[name]
	switch {
	case c.closed:
		return nil, block.ErrGone
	case d == nil:
		disk, err := c.pool.Volume(name)
		if err != nil {
			return nil, err
		}
		d = &innerDisk{Disk: disk}
		c.disks[name] = d
	case how == writing || how == reading && d.writer:
		return nil, pool.ErrInUse
	}
	d.users++
	d.writer = d.writer || how == writing
	return block.NewHandle(d.Disk, how != writing, sync.OnceValue(func() error {
		defer release()
		c.mu.Lock()
		defer c.mu.Unlock()
		d.writer = d.writer && how != writing
		d.users--
		if d.users > 0 {
			return nil
		}
		delete(c.disks, name)
		return d.Close()
	})), nil
}

// describe returns what the catalog is told of the pool.
func (c *content) describe() (now catalog.Content) {
	for _, v := range c.pool.Volumes() {
		if snapshot, ok := strings.CutPrefix(v.Name, mainName+"@"); ok {
			now.Snapshots = append(now.Snapshots, catalog.Snapshot{Name: snapshot, Size: v.Size, Used: v.Used})
		} else if v.Name == mainName {
			now.Size, now.Used = v.Size, v.Used
		} else if isEmbedded(v.Name) {
			now.Embedded = append(now.Embedded, catalog.Snapshot{Name: v.Name, Size: v.Size, Used: v.Used})
		}
	}
	return now
}

// closePool closes the pool, once. None of its disks is open.
func (c *content) closePool() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || c.pool == nil {
		return nil
	}
	c.closed = true
	return c.pool.Close()
}

// close frees all. The content may be nil.
func (c *content) close() {
	if c == nil {
		return
	}
	_ = c.closePool()
	if c.base != nil { // a caller that needs the error of closePool has called it already
		_ = c.base.Close()
	}
}
