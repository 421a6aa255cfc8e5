package ringdisk

import (
	"cmp"
	"fmt"
	"sync"
	"time"

	"ringo/drivers/scsi"
	"ringo/internal/scsiring"
)

// Config describes a Card.
type Config struct {
	Name   string // for messages
	Queues int
	// Found is called once for each disk, when its first path is known, unless another card has found it.
	Found func(*Disk)
	// Fabric gets the paths to Fibre Channel and SAS targets. It may be nil.
	Fabric *Fabric
	Log    func(format string, args ...any)
}

// Card is a host adapter that a driver VM drives.
type Card struct {
	config Config

	mu    sync.Mutex
	disks map[identity]*Disk
	// restarting is true from the card's reset until the next run has scanned it. scannedAt is when it last changed.
	restarting bool
	scannedAt  time.Time
}

// NewCard returns a card without disks.
func NewCard(c Config) *Card { return &Card{config: c, disks: map[identity]*Disk{}} }

// identity is what a logical unit is recognized by.
type identity struct {
	wwn, model, serial string
	sector             uint32
	// Serial numbers alone are not unique, so a unit without a WWN also needs its place and size.
	address string
	size    uint64
}

func address(p *scsiring.PathInfo) string { return fmt.Sprintf("%d:%d:%d", p.Channel, p.Target, p.LUN) }

// place returns what a restart leaves unchanged of a path's address. Linux numbers the targets of SAS and
// Fibre Channel as it finds them.
func place(p *scsiring.PathInfo) string {
	if target := cmp.Or(p.TargetWWPN, p.TargetSAS); target != 0 {
		return fmt.Sprintf("%x:%d", target, p.LUN)
	}
	return fmt.Sprintf("%d:%s", p.Host, address(p))
}

// disk returns the disk that a path leads to, which may be a new one.
func (c *Card) disk(p *scsiring.PathInfo, u *scsi.Unit) (*Disk, error) {
	id := identity{wwn: u.WWN, model: u.Model, serial: u.Serial, sector: u.Sector}
	if u.WWN == "" {
		id.address, id.size = place(p), u.Size
	}
	c.mu.Lock()
	d, known := c.disks[id]
	if !known && len(c.disks) < scsiring.MaxPaths {
		d, known = c.config.Fabric.share(p, id, func() *Disk { return newDisk(c, c.config.Name+" unit "+address(p), u) })
		c.disks[id] = d
	}
	c.mu.Unlock()
	switch {
	case d == nil:
		return nil, fmt.Errorf("the card has more than %d disks", scsiring.MaxPaths)
	case u.Size < d.unit.Size:
		return nil, fmt.Errorf("the disk has shrunk from %d to %d bytes", d.unit.Size, u.Size)
	case !known:
		c.config.Found(d)
	}
	return d, nil
}

func (c *Card) setRestarting(on bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.restarting, c.scannedAt = on, time.Now()
}

// settled reports whether NoPathTimeout has passed since the card's last restart, so that its paths have had time to
// come back.
func (c *Card) settled() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.restarting && time.Since(c.scannedAt) >= NoPathTimeout
}
