package member

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/cluster/core/state"
	"ringo/internal/release"
	"ringo/node/admission"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/route"
)

// startPools gives the node the pools of its cluster.
func (s *session) startPools(cluster uint64) {
	n := s.m.c.Node
	s.pools = clusterpool.NewManager(clusterpool.Env{
		Node: s.m.Self(), Site: n.Config.Node().Site, Cluster: cluster, Log: poolLog{s.agent.Storage(), s},
		Open: s.openPoolLUN, Dial: s.links.OpenStream, CheckEmpty: hostdisk.CheckEmpty, CheckRoom: s.checkRoomForVolume,
		ResyncRate:          func() uint64 { return n.Config.Node().ResyncBytes() },
		KnowsBadRanges:      func() bool { return s.m.Allows(release.Level03) },
		KnowsPartialExtents: func() bool { return s.partialExtents.Load() && s.m.level() >= release.Level03 },
		Level:               s.m.level,
		Unlock:              s.unlockSources(),
		Account:             n.Memory.Account(admission.Pools), Infof: n.Log.Infof, Warnf: n.Log.Warnf,
	})
	n.Pools.SetCluster(s.pools)
}

func (s *session) closePools() {
	s.m.c.Node.Pools.SetCluster(nil)
	s.pools.Close()
}

// servePeer forwards the block requests of another member.
func (s *session) servePeer(peer string, conn net.Conn) {
	if s.pools.State().Nodes[peer] == 0 {
		_ = conn.Close()
		return
	}
	if err := s.pools.Serve(peer, conn); err != nil {
		s.m.c.Node.Log.Debugf("the block requests of node %s end: %v", peer, err)
	}
}

// poolLog is the agent's log, which makes no pool while a member could not follow.
type poolLog struct {
	catalog.Log
	session *session
}

// Propose implements catalog.Log.
func (l poolLog) Propose(ctx context.Context, c *catalog.Change) error {
	if c.CreatePool != nil {
		if err := l.session.require(since(release.Level02), "knows no cluster pools"); err != nil {
			return err
		}
	}
	return l.Log.Propose(ctx, c)
}

// openPoolLUN implements clusterpool.Env.Open.
func (s *session) openPoolLUN(ctx context.Context, l *catalog.LUN, instance int) (block.Registry, func() error, error) {
	n, user := s.m.c.Node, "pool "+l.Pool
	if l.Node == "" {
		return n.SAN.OpenRegistry(ctx, l.Name, user, instance)
	}
	at, d, err := n.Disks.OpenLUN(l.Name, uint64(l.ID), user)
	if err != nil {
		return nil, nil, err
	}
	if l.ID != 0 { // else it is only a candidate
		n.Disks.KeepPooledName(l.Name, at)
	}
	local := &route.Local{Disk: d}
	n.Disks.OnRemoval(at, func() { readUntilGone(local) })
	return local, d.Close, nil
}

// readUntilGone lets the route to a removed disk learn of that, which only a failed request does.
func readUntilGone(d block.Disk) {
	const pause = 100 * time.Millisecond
	sector := make([]byte, d.Info().Sector)
	for !errors.Is(block.ReadAt(d, sector, 0), block.ErrGone) {
		time.Sleep(pause)
	}
}

// NewLUN checks that nothing that this node or its cluster defines has a LUN, as SAN/NUMBER, or a disk
// of this node, and describes it for a cluster pool.
func (m *Member) NewLUN(name string, erase bool) (clusterpool.NewLUN, error) {
	n := m.c.Node
	b, tx := n.Config.Bundle(), n.Config.Lock()
	vms := n.VMs.DiskUsers(tx)
	tx.Unlock()
	if !strings.Contains(name, "/") {
		return clusterpool.NewLUN{Name: name, Local: true, Site: b.Node.Site, Erase: erase}, n.Disks.CheckUnused(name, b.Pools, vms)
	}
	san, number, ok := b.PoolUnit(name)
	if first, _, _ := strings.Cut(name, "/"); !ok && b.Share(first) != nil {
		if _, _, nfs := b.PoolUnit(first + "/1"); nfs {
			return clusterpool.NewLUN{}, fmt.Errorf("%w: lun: %q is not SHARE or SHARE/NUMBER; for a folder, add a share whose URL has it", catalog.ErrInvalid, name)
		}
		return clusterpool.NewLUN{}, fmt.Errorf("%w: lun: the share %s uses SMB, and only NFS can hold VM disks", catalog.ErrInvalid, first)
	} else if !ok {
		return clusterpool.NewLUN{}, fmt.Errorf("%w: lun: %q is not SAN/NUMBER with a SAN that ringo.yaml defines", catalog.ErrInvalid, name)
	}
	user := m.writerOf(name, "")
	for _, v := range vms {
		if slices.ContainsFunc(v.DisksAndMedia(), func(d bundle.Disk) bool { return b.SameUnit(name, d.SAN) }) {
			user = "VM " + v.Name
		}
	}
	if user != "" {
		return clusterpool.NewLUN{}, fmt.Errorf("LUN %s is %w by %s", name, state.ErrInUse, user)
	}
	return clusterpool.NewLUN{Name: fmt.Sprintf("%s/%d", san.Name, number), Site: san.Site, Erase: erase}, nil
}

// poolOf names the cluster pool that has a LUN, under any of its names; empty if none has.
func (m *Member) poolOf(lun string) string {
	if s := m.session(); s != nil {
		for _, l := range s.pools.State().LUNs {
			if l.Node == "" && m.c.Node.Config.Bundle().SameUnit(lun, l.Name) {
				return l.Pool
			}
		}
	}
	return ""
}

// checkNoStorage refuses that a node leaves whose local VMs have volumes of cluster pools, or whose disks
// are in a pool that other nodes keep.
func (s *session) checkNoStorage(alone bool) error {
	n := s.m.c.Node
	for _, l := range s.pools.State().LUNs {
		if l.Node == s.m.Self() && !alone {
			err := fmt.Errorf("%w: its disk %s is in pool %s", state.ErrInUse, l.Name, l.Pool)
			return errcode.WithRemedy(err, remedy.RemoveDisk.ForItem(l.Pool, l.String()))
		}
	}
	for _, v := range n.VMs.List() {
		for _, volume := range slices.Concat(v.Definition().Volumes(), v.Latest().Volumes()) {
			if !v.IsHA() && n.Pools.ClusterPool(volume) != nil {
				return fmt.Errorf("%w: its VM %s has the volume %s of a cluster pool; move that disk, or protect or delete the VM", state.ErrInUse, v.Name(), volume)
			}
		}
	}
	return nil
}
