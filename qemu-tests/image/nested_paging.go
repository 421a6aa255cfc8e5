package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"ringo/hv"
	"ringo/memory"
	"ringo/memory/zpool"
)

// compressor is an hv.Pager with all the machine's frames, and a store for compressed pages.
type compressor struct {
	memory.PageAllocator
	store *zpool.Client
	space *memory.Space
}

func (c *compressor) Backing() memory.Backing       { return memory.Backing{Frames: c, Store: c.store} }
func (c *compressor) Overdraw() (memory.HPA, error) { return c.Alloc(memory.Page4K) }
func (c *compressor) Attach(s *memory.Space)        { c.space = s }
func (c *compressor) Close()                        { c.store.Close() }

func (n *nestedRun) newPager() (hv.Pager, error) {
	frames := theHost.Frames
	n.pager = &compressor{PageAllocator: frames, store: zpool.New(frames, n.config.Memory).NewClient("")}
	return n.pager, nil
}

// evict evicts all pages of the running VM, including the inner hypervisor's
// tables and control blocks. Afterwards the working set must include the pages
// that only the inner guest uses.
func (n *nestedRun) evict() error {
	const stamped = 8 << 20
	if n.pager == nil {
		return errors.New("the VM has no dynamic memory")
	}
	if err := n.vm.Pause(context.Background()); err != nil {
		return err
	}
	time.Sleep(time.Second) // a page cannot be evicted for this long after its fault
	if err := errors.Join(n.vm.Resume(), n.progress(stallLimit)); err != nil {
		return err
	}
	space := n.pager.space
	before := space.Usage().Refaulted
	space.Reclaimer().Evict(memory.Compress, 0, math.MaxInt32)
	for range memory.ColdAge + 1 {
		if err := n.progress(stallLimit); err != nil {
			return err
		}
		space.Reclaimer().Scan(false)
	}
	u := space.Usage()
	fmt.Printf("  %d KiB were fetched back, and %d KiB are active\n", (u.Refaulted-before)>>10, u.Active>>10)
	if u.Refaulted-before < stamped || u.Active < stamped {
		return errors.New("the inner guest uses more than that")
	}
	return nil
}
