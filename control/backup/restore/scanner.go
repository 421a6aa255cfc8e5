package restore

import (
	"context"
	"slices"
	"time"

	"ringo/control/fault"
	"ringo/node/log"
	"ringo/node/vm"
)

const (
	// holdRetry is the pause after a hold has failed.
	holdRetry = time.Minute
	// orphanDelay is how long a map without a volume, or a cluster volume without a VM, is left alone. The restore
	// that has made it may still be at work on another node.
	orphanDelay = 5 * time.Minute
	// maxCopies is how many restores copy from one target at once. That fills its link. More would only take the node's
	// tasks from other work, and make each restore end later.
	maxCopies = 8
)

// scanner is the state of Run.
type scanner struct {
	*Fetcher
	orphans, lastOrphans map[string]time.Time // since when each was seen, in this scan and in the one before
}

func (s *scanner) scan(ctx context.Context) {
	pools := s.Node.Pools
	s.orphans, s.lastOrphans = map[string]time.Time{}, s.orphans
	before := s.settled() // first: a restore that settles later may have volumes that the list below lacks
	volumes, stray := pools.HalfFilled()
	pools.Restores.Forget()
	for _, m := range stray {
		if s.isLongOrphaned(m) {
			_ = pools.DeleteStrayMap(m) // the next scan tries again
		}
	}

	own, unreadable := map[string][]string{}, map[string]error{}
	for _, volume := range s.ownOf(ctx, volumes) {
		status, err := pools.Restores.Load(volume)
		if err != nil {
			unreadable[volume] = err
			continue
		}
		s.restoreOf(status.RestoreOrigin)
		own[status.Restore] = append(own[status.Restore], volume)
	}
	s.update(func() { s.unreadable = unreadable })

	for _, was := range before {
		if len(own[was.origin.Restore]) == 0 && was.task == nil {
			s.end(was.of, len(unreadable) == 0 && s.isDone(was.volumes)) // else they may be another node's now
		}
	}
	for _, now := range s.settled() {
		if volumes := own[now.origin.Restore]; len(volumes) > 0 {
			s.update(func() { now.of.volumes = volumes })
		}
	}
	current := func() []restoreView {
		return slices.DeleteFunc(s.settled(), func(now restoreView) bool { return len(own[now.origin.Restore]) == 0 })
	}
	s.startCopies(ctx, current()) // those that need not wait for a hold
	s.placeHolds(ctx, current())
	s.startCopies(ctx, current())
}

// placeHolds holds the backups of those restores for which that is due.
//
// All restores wait for the scan. So once a target has taken scanInterval, its other holds are left to the next scans.
func (s *scanner) placeHolds(ctx context.Context, restores []restoreView) {
	spent := map[string]time.Duration{} // by target
	for _, now := range slices.SortedStableFunc(slices.Values(restores), func(a, b restoreView) int { return a.holdTried.Compare(b.holdTried) }) {
		if now.hold != nil || time.Since(now.holdTried) < holdRetry || spent[now.origin.Target] >= scanInterval {
			continue
		}
		began := time.Now()
		_, subject := s.subjectOf(now.volumes)
		if err := s.placeHold(ctx, now.of, subject); err != nil && now.holdErr == nil && ctx.Err() == nil {
			s.Log.Logf(log.LevelWarn, "the backup %s cannot be held for its live restore: %s", now.origin.Backup, fault.Summary(err))
		}
		spent[now.origin.Target] += time.Since(began)
	}
}

// startCopies starts the copies that are due, as far as their targets have fewer than maxCopies. A copy follows the
// first attempt at its hold, which may have the only manifest.
func (s *scanner) startCopies(ctx context.Context, restores []restoreView) {
	running := map[string]int{} // by target
	for _, now := range restores {
		if now.task != nil {
			running[now.origin.Target]++
		}
	}
	for _, now := range restores {
		isDue := now.task == nil && !now.origin.OnDemand && !now.holdTried.IsZero() && !time.Now().Before(now.retryAt)
		if isDue && running[now.origin.Target] < maxCopies && ctx.Err() == nil {
			s.startCopy(now.of, now.volumes)
			running[now.origin.Target]++
		}
	}
}

// ownOf returns those volumes that this node is the one to fill. In a cluster pool that is the node of the volume's VM.
//
// The other nodes are asked only about volumes that the cluster knows no VM for, since each answers with all its VMs.
func (s *scanner) ownOf(ctx context.Context, volumes []string) (own []string) {
	var shared, unclaimed []string
	for _, volume := range volumes {
		if s.Node.Pools.ClusterPool(volume) == nil {
			own = append(own, volume)
		} else {
			shared = append(shared, volume)
		}
	}
	if len(shared) == 0 {
		return own
	}
	here, elsewhere := s.localUsers(), s.remoteVolumes()
	for _, volume := range shared {
		switch v := here[volume]; {
		case v != nil && v.CheckNotTaken() == nil:
			own = append(own, volume)
		case v == nil && !elsewhere[volume]:
			unclaimed = append(unclaimed, volume)
		}
	}
	return append(own, s.ownOrphans(ctx, unclaimed)...)
}

// localUsers is userOf for all volumes.
func (s *scanner) localUsers() map[string]*vm.VM {
	users := map[string]*vm.VM{}
	for _, v := range slices.Backward(s.Node.VMs.Local()) {
		for _, volume := range v.Latest().Volumes() {
			users[volume] = v
		}
	}
	return users
}

// remoteVolumes returns the volumes that the other nodes have reported for their VMs. It leaves out VMs that have come
// here since.
func (s *scanner) remoteVolumes() map[string]bool {
	used := map[string]bool{}
	for _, inventory := range s.Cluster.Inventories() {
		for _, v := range inventory {
			if s.Cluster.Member.HasLocal(v.Identity.ID()) {
				continue
			}
			for _, volume := range v.Volumes {
				used[volume] = true
			}
		}
	}
	return used
}

// ownOrphans returns those cluster volumes that have no VM, and that this node is to fill. A volume that has outlived its
// VM stays with that VM's node, and after a restart goes to any.
func (s *scanner) ownOrphans(ctx context.Context, volumes []string) []string {
	if len(volumes) == 0 {
		return nil
	}
	users, err := s.Node.VMs.OtherUsers(ctx, "", volumes)
	return slices.DeleteFunc(volumes, func(volume string) bool {
		if len(users[volume]) > 0 {
			return true
		}
		_, known := s.Node.Pools.Restores.Status(volume)
		isOwn := known || err == nil && s.isLongOrphaned(volume) && !s.isInUse(volume)
		return !isOwn
	})
}

func (s *scanner) isInUse(volume string) bool {
	p, name, err := s.Node.Pools.Listing(volume)
	if err != nil {
		return true
	}
	info, _ := p.Stat(name)
	return info.InUse
}

// isLongOrphaned notes an orphan, and reports whether each scan has seen it for orphanDelay.
func (s *scanner) isLongOrphaned(volume string) bool {
	since, seen := s.lastOrphans[volume]
	if !seen {
		since = time.Now()
	}
	s.orphans[volume] = since
	return time.Since(since) >= orphanDelay
}
