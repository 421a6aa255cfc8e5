package upgrade

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/cluster/member"
	"ringo/internal/release"
	"ringo/internal/wait"
	"ringo/node"
)

// followTime is how long Finalize waits for the other nodes to reach the new level. followPoll is how often it
// asks them.
const followTime, followPoll = 15 * time.Second, 500 * time.Millisecond

// levelEffects lists, for each level, what it turns on automatically or allows in addition to its keys.
var levelEffects = map[release.Level][]string{
	release.Level02: {"cluster pools, sites and the cluster's settings can be used"},
	release.Level03: {"pools get partial extents", "the UEFI variables and TPMs of HA VMs move to cluster volumes"},
	release.Level04: {
		"cluster volumes get checksums, for which a scrub reads them now and then every 30 days",
		"backups can be kept",
		"replicas keep earlier recovery points, which take space in their pools",
	},
	release.Level05: {
		"each VM gets an ID, by which its backups and replicas find it after a rename",
		"snapshots without memory in local and cluster pools are converted, and take less space",
		"writes to mirrored or checksummed cluster volumes become stable at the guest's flush, and no longer each at once",
	},
}

// Finalizer raises the release level of a node or its cluster, after which no node can go back.
type Finalizer struct {
	Node   *node.Node
	Member *member.Member // nil if the node cannot be in a cluster
	// Cluster asks all members for their present state.
	Cluster func(context.Context) (v1.Cluster, error)
}

// Finalize raises the level of the node, or of its cluster, to the newest. With dryRun it only checks that this is
// possible.
func (f *Finalizer) Finalize(ctx context.Context, dryRun bool) (v1.Finalization, error) {
	from := f.Node.Level()
	x := v1.Finalization{From: from.String(), To: release.Newest.String()}
	if from == release.Newest {
		return x, nil
	}
	x.Effects = []string{fmt.Sprintf("no node can go back to release %v", from)}
	for l := from + 1; l <= release.Newest; l++ {
		x.Effects = append(x.Effects, levelEffects[l]...)
	}
	x.Effects = append(x.Effects, fmt.Sprintf("all settings of release %v can be used", release.Newest))
	if f.Node.ImageOnTrial() {
		return x, errcode.Conflict.New("this node's image is on trial, so its next boot uses another", "wait until the node has kept it, a minute after its start")
	}
	if f.Node.EarlierImageWaits() {
		return x, errcode.Conflict.New("this node's next boot takes an earlier release", "update the node with an image of this release")
	}
	err := member.ErrNoCluster
	if f.Member != nil {
		err = f.Member.CheckFinalize()
	}
	alone := errors.Is(err, member.ErrNoCluster)
	switch {
	case alone:
		err = f.Node.Config.Store().Err()
	case err == nil:
		err = f.checkNoUpdate(ctx)
	}
	if err != nil || dryRun {
		return x, err
	}
	if alone {
		err = f.Node.SetLevel(release.Newest)
	} else if err = f.Member.Finalize(ctx); err == nil {
		x.Behind = f.awaitMembers(ctx)
	}
	if err == nil {
		f.Node.Log.Infof("the upgrade from release %v to %v is final", from, release.Newest)
	}
	return x, err
}

// checkNoUpdate refuses to finalize during a rolling update, which might be returning to the earlier release.
func (f *Finalizer) checkNoUpdate(ctx context.Context) error {
	c, err := f.Cluster(ctx)
	if err == nil && c.Update != nil {
		return errcode.Conflict.New("node "+c.Update.Node+" is updating the cluster", "wait for the end of that")
	}
	return err
}

// awaitMembers waits up to followTime for all reachable nodes to reach the newest level. It returns the nodes that
// have not, including unreachable ones.
func (f *Finalizer) awaitMembers(ctx context.Context) (behind []string) {
	for end := time.Now().Add(followTime); ; {
		c, err := f.Cluster(ctx)
		following := err != nil
		behind = nil
		for _, m := range c.Members {
			if !m.Witness && m.Level != release.Newest.String() {
				behind, following = append(behind, m.Name), following || m.Problem == ""
			}
		}
		if !following || time.Now().After(end) || !wait.Sleep(ctx, followPoll) {
			return behind
		}
	}
}
