package writebench

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/disktest"
	"ringo/storage/localpool"
	"ringo/storage/pool"
)

const (
	// diskSize gives slabs, regions and groups their largest sizes.
	diskSize = 100 << 30
	// lanRoundTrip is the time to an array or to another node, and back.
	lanRoundTrip = 200 * time.Microsecond
)

// A site is the disks of one measurement. They take no time until the volume has its content.
type site struct {
	*testing.T
	flushTime time.Duration
	timelines []*disktest.Timeline
	disks     []*disktest.NVMe
	timed     atomic.Bool
}

func (s *site) startTiming() {
	s.timed.Store(true)
	for _, d := range s.disks {
		d.SetTimed(true)
	}
}

func (s *site) newDisk() *disktest.NVMe {
	d := &disktest.NVMe{Disk: disktest.NewSparse(diskSize)}
	d.Speed, d.FlushTime = disktest.DesktopSSD, s.flushTime
	s.disks, s.timelines = append(s.disks, d), append(s.timelines, &d.Timeline)
	return d
}

// newLUN returns a model LUN that stores its data on a disk like those of newDisk.
func (s *site) newLUN(kind pooltest.Kind, name string, roundTrip time.Duration) *pooltest.LUN {
	l, timeline := pooltest.NewLUN(kind, name, diskSize), &disktest.Timeline{Speed: disktest.DesktopSSD, FlushTime: s.flushTime}
	l.SetTiming(func(c *pooltest.Command) pooltest.Timing {
		if !s.timed.Load() || c.Step != "" {
			return pooltest.Timing{}
		}
		fua := c.Op != block.Flush && c.Stabilizes()
		return pooltest.Timing{Send: roundTrip / 2, Run: timeline.Take(c.Op, c.Length, fua), Answer: roundTrip / 2}
	})
	s.timelines = append(s.timelines, timeline)
	return l
}

// plainVolume returns a volume of a plain pool on a disk.
func (s *site) plainVolume(d block.Disk) block.Disk {
	require.NoError(s, pool.Create(d, pool.DefaultExtent(volumeSize)))
	p, err := pool.Open(d)
	require.NoError(s, err)
	require.NoError(s, p.Create("v", volumeSize))
	v, err := p.Volume("v")
	require.NoError(s, err)
	s.Cleanup(func() {
		require.NoError(s, v.Close())
		require.NoError(s, p.Close())
	})
	return v
}

// rawLUN returns an array's LUN as a disk.
func (s *site) rawLUN() block.Disk {
	luns := pooltest.Storage{"x/1": s.newLUN(pooltest.Standard, "x/1", lanRoundTrip)}
	r, _, err := luns.Open(s.Context(), "a", &catalog.LUN{Name: "x/1"}, 0)
	require.NoError(s, err)
	require.NoError(s, r.Register(s.Context(), 1))
	return r
}

// localPool returns the manager of a local pool p with so many disks and copies.
func (s *site) localPool(disks, copies int) *clusterpool.Manager {
	byName := map[string]block.Disk{}
	p := localpool.New(localpool.Env{
		Manager: clusterpool.Env{
			CheckEmpty: func(block.Disk) error { return nil }, ResyncRate: func() uint64 { return 1 << 40 },
			Infof: func(string, ...any) {}, Warnf: s.Errorf,
		},
		Headers: func() []slab.Header { return nil },
		Open: func(name string, _ catalog.ID) (localpool.Disk, error) {
			return localpool.Disk{Disk: byName[name], Name: name}, nil
		},
	}, "p")
	s.Cleanup(func() { require.NoError(s, p.Close()) })
	require.NoError(s, p.Manager.CreatePool(s.Context(), "p", copies))
	for i := range disks {
		byName[fmt.Sprint("d", i)] = s.newDisk()
	}
	for i := range disks {
		require.NoError(s, p.Manager.AddLUN(s.Context(), "p", clusterpool.NewLUN{Name: fmt.Sprint("d", i), Local: true}))
	}
	return p.Manager
}

// clusterPool returns node a's manager of a pool p that has one copy on each LUN. A name such as b:d is a node's disk.
func (s *site) clusterPool(names ...string) *clusterpool.Manager {
	luns := pooltest.Storage{}
	for _, name := range names {
		if strings.Contains(name, ":") {
			luns[name] = s.newLUN(pooltest.Disk, "", 0)
		} else {
			luns[name] = s.newLUN(pooltest.Standard, name, lanRoundTrip)
		}
	}
	return s.startCluster(luns.Open, names...)
}

type opener = func(ctx context.Context, node string, l *catalog.LUN, instance int) (block.Registry, func() error, error)

// startCluster starts the nodes a and b, and makes the pool p of the LUNs.
func (s *site) startCluster(open opener, luns ...string) *clusterpool.Manager {
	c := pooltest.New(pooltest.Config{Open: open})
	c.Log.SetFate(func(*catalog.Change) pooltest.Fate {
		return pooltest.Fate{Delay: lanRoundTrip + s.flushTime} // the members store the entry
	})
	c.Network.SetRoundTrip("a", "b", lanRoundTrip)
	nodes := map[string]*pooltest.Node{"a": c.Start("a", ""), "b": c.Start("b", "")}
	s.Cleanup(c.Close)
	require.NoError(s, nodes["a"].CreatePool(s.Context(), "p", len(luns)))
	for _, name := range luns {
		node, lun := "a", clusterpool.NewLUN{Name: name}
		if host, disk, ok := strings.Cut(name, ":"); ok {
			node, lun = host, clusterpool.NewLUN{Name: disk, Local: true}
		}
		require.NoError(s, nodes[node].AddLUN(s.Context(), "p", lun))
	}
	time.Sleep(10 * time.Second) // until all routes are there
	return nodes["a"].Manager
}

// volume returns a new volume of the pool p, as its VM has it.
func (s *site) volume(m *clusterpool.Manager) block.Disk {
	require.NoError(s, m.Pool("p").Create("v", volumeSize))
	d, err := m.Pool("p").OpenForVM("v", catalog.Holder{Kind: catalog.LocalVM, Name: "v"}, clusterpool.Definition{})
	require.NoError(s, err)
	s.Cleanup(func() { require.NoError(s, d.Close()) })
	return d
}
