package localpool

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/faulty"
	"ringo/storage/layer"
)

// slowFlusher is a disk on which only flushes and writes with FUA take time. They do not wait for each other.
type slowFlusher struct {
	block.Disk
	flushTime time.Duration
}

// Info implements block.Disk.
func (d slowFlusher) Info() block.Info {
	info := d.Disk.Info()
	info.Cache = true
	return info
}

// Submit implements block.Disk.
func (d slowFlusher) Submit(queue int, batch []*block.Request) {
	for _, r := range batch {
		submit := func() { d.Disk.Submit(queue, []*block.Request{r}) }
		if r.Op == block.Flush || r.FUA {
			time.AfterFunc(d.flushTime, submit)
		} else {
			submit()
		}
	}
}

// crashWithOpenVolumes stops the server under the VMs of some volumes, and starts it on disks with slow flushes.
func (s *server) crashWithOpenVolumes(names []string, flushTime time.Duration) {
	var open []block.Disk
	for _, name := range names {
		s.create(name, stripe, 1)
		open = append(open, s.openForVM(name))
	}
	s.shutDown()
	for _, d := range open {
		_ = d.Close() // its pool is gone
	}
	for _, d := range s.disks {
		d.Injector = &faulty.Injector{Disk: slowFlusher{d.Disk, flushTime}}
	}
	s.boot(0, 1)
}

// After a power cut, the housekeeping equalizes the volumes one by one. A VM that took its volume from that repair by
// force would retire the routes to all disks, and new routes take several changes of the catalog.
func TestVMsStartAfterAPowerCutOnDisksWithSlowFlushes(t *testing.T) {
	for _, pause := range []time.Duration{0, 10 * time.Second, 20 * time.Second} {
		t.Run(fmt.Sprint("after ", pause), func(t *testing.T) {
			onServer(t, 2, 2, 2, func(s *server) {
				names := []string{"db", "mail", "web"}
				s.crashWithOpenVolumes(names, time.Second)
				time.Sleep(pause)

				errs := layer.Parallel(len(names), func(i int) error {
					holder := catalog.Holder{Kind: catalog.LocalVM, Name: names[i]}
					d, err := s.volumes().OpenForVM(names[i], holder, clusterpool.Definition{})
					if err != nil {
						return err
					}
					return d.Close()
				})
				assert.NoError(s.t, errors.Join(errs...))
				for _, v := range s.pool.Manager.State().VolumesOf("tank") {
					require.Equal(s.t, 2, v.Count(catalog.Current), "%s has lost a copy, and no disk has failed", v.Name)
				}
			})
		})
	}
}

// New routes would hold up the requests of all other volumes.
func TestVMGetsItsVolumeFromARepairWithoutAFence(t *testing.T) {
	onServer(t, 2, 2, 2, func(s *server) {
		s.crashWithOpenVolumes([]string{"web"}, time.Second)
		m := s.pool.Manager
		s.await(func() bool { return m.State().Find("tank", "web").Holder.Kind == catalog.Repair })
		s.await(func() bool { return len(m.State().LUNsOf("tank")[0].Routes) > 0 })
		before := m.State().LUNsOf("tank")[0].Routes

		require.NoError(s.t, s.openForVM("web").Close())
		require.Equal(s.t, before, m.State().LUNsOf("tank")[0].Routes)
	})
}

func TestNewVolumeAwaitsTheRoutesOfDisksWithSlowFlushes(t *testing.T) {
	onServer(t, 2, 2, 2, func(s *server) {
		s.crashWithOpenVolumes(nil, time.Second)
		require.NoError(s.t, s.volumes().Create("web", stripe))
		require.Equal(s.t, 2, s.pool.Manager.State().Find("tank", "web").Count(catalog.Current))
	})
}
