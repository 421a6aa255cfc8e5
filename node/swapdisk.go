package node

import (
	"context"
	"fmt"
	"time"

	"ringo/api/bundle"
	"ringo/node/overcommit"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
)

// sanSwapTime bounds the opening of a LUN as swap, which the start of a VM may wait for.
const sanSwapTime = 20 * time.Second

// memorySettings returns the node's settings for dynamic memory.
func (n *Node) memorySettings() overcommit.Settings {
	c := n.Config.Node()
	s := overcommit.Settings{Node: c.Name, Unbacked: c.MemoryUnbacked}
	if c.Swap == nil {
		return s
	}
	s.Swap, s.SwapSAN = c.Swap.Source(), c.Swap.SAN != ""
	if c.Swap.Size != 0 {
		s.Swap += " of " + bundle.FormatSize(c.Swap.Size)
	}
	s.OpenSwap = func() (block.Disk, error) { return n.OpenSwap(n.life, *c.Swap) }
	return s
}

// OpenSwap opens the backend of node.swap, which nothing else can use until it is closed. A volume
// is created or grown, and fully allocated, which takes long on a disk that cannot zero ranges
// itself. A LUN is reserved for this node; the error wraps san.ErrUnavailable if it may be there
// later. The content is neither checked nor changed. The caller must not hold the lock of Config.
func (n *Node) OpenSwap(ctx context.Context, s bundle.Swap) (block.Disk, error) {
	var d *block.Handle
	var err error
	switch {
	case s.Volume != "":
		d, err = n.Pools.OpenSwap(ctx, s.Volume, s.Size)
	case s.SAN != "":
		ctx, cancel := context.WithTimeout(ctx, sanSwapTime)
		defer cancel()
		d, err = n.SAN.OpenReserved(ctx, s.SAN, hostdisk.SwapUser)
	default:
		d, err = n.openSwapDevice(s.Device)
	}
	if err != nil {
		return nil, fmt.Errorf("node.swap: %w", err)
	}
	return d, nil
}

// openSwapDevice also refuses what a stopped VM or a closed pool has under another name.
func (n *Node) openSwapDevice(name string) (*block.Handle, error) {
	tx := n.Config.Lock()
	defer tx.Unlock()
	if err := n.Disks.CheckUnused(name, tx.Bundle().Pools, n.VMs.DiskUsers(tx)); err != nil {
		return nil, err
	}
	return n.Disks.OpenForSwap(name)
}
