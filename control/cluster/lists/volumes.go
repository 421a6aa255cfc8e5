package lists

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/control/configuration"
	"ringo/control/node/host"
	"ringo/control/user/users"
	"ringo/control/volume"
	"ringo/internal/release"
	"ringo/node"
	"ringo/node/storage"
	"ringo/storage/pool"
)

// Lister makes the lists. It is safe for concurrent use.
type Lister struct {
	Node        *node.Node
	Cluster     *peers.Cluster
	Manager     *volume.Manager
	Host        *host.Host
	Definitions *configuration.Definitions
}

// LocalVolumes returns this node's volumes outside cluster pools.
func (l *Lister) LocalVolumes() []v1.Volume {
	return slices.DeleteFunc(l.Manager.List(), l.isShared)
}

func (l *Lister) isShared(v v1.Volume) bool { return l.Node.Pools.ClusterPool(v.Name) != nil }

// Volumes returns the cluster volumes, and then the other volumes by node.
func (l *Lister) Volumes(ctx context.Context, u users.User) (all []v1.Volume, missing []string) {
	all = l.Manager.List()
	if !l.Cluster.Joined() {
		return all, nil
	}
	shared := map[string]int{} // indexes into all
	for i := range all {
		if l.isShared(all[i]) {
			shared[all[i].Name] = i
		} else {
			all[i].Node = l.Cluster.Self
		}
	}
	for a := range peers.AskAll(ctx, l.Cluster, u, l.askForVolumes) {
		if a.Err != nil {
			missing = append(missing, a.Node)
		}
		for _, v := range a.Value {
			if !l.isShared(v) {
				v.Node = a.Node
				all = append(all, v)
			} else if i, ok := shared[v.Name]; ok {
				all[i].UsedBy = union(all[i].UsedBy, v.UsedBy)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b v1.Volume) int { return cmp.Compare(a.Node, b.Node) })
	slices.Sort(missing)
	return all, missing
}

// askForVolumes asks a member for what this node cannot know. Below level 0.5 that includes which of its VMs use a
// cluster volume.
func (l *Lister) askForVolumes(ctx context.Context, api peers.API) ([]v1.Volume, error) {
	if l.Node.Level() < release.Level05 {
		return api.Volumes().List(ctx)
	}
	return api.LocalVolumes(ctx)
}

func union(a, b v1.Names) v1.Names {
	return v1.NamesOf(slices.Compact(slices.Sorted(slices.Values(slices.Concat(a.List(), b.List()))))...)
}

// ExplainAbsence names the member whose own pool has a volume, if err says that this node lacks the volume. It returns any
// other error as it is.
func (l *Lister) ExplainAbsence(ctx context.Context, u users.User, full string, err error) error {
	absent := errors.Is(err, pool.ErrAbsent) || errors.Is(err, storage.ErrNoPool)
	if !absent || !l.Cluster.Joined() || l.Node.Pools.ClusterPool(full) != nil {
		return err
	}
	if _, missing := l.Manager.Find(full); missing == nil { // err is about another volume
		return err
	}
	for a := range peers.AskAll(ctx, l.Cluster, u, l.askForVolumes) {
		if slices.ContainsFunc(a.Value, func(v v1.Volume) bool { return v.Name == full }) {
			elsewhere := errcode.Restate(err, "this node has no volume "+full+", but the node "+a.Node+" has one")
			return errcode.WithRemedy(elsewhere, remedy.NameNode.For(a.Node))
		}
	}
	return err
}
