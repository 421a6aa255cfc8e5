package lists

import (
	"cmp"
	"context"
	"slices"

	"ringo/control/cluster/peers"
	"ringo/control/user/users"
)

// answer is the list of one member.
type answer[T any] struct {
	node string
	list []T
}

// gather returns this node's list, and then those of the other members by their names.
func gather[T any](
	ctx context.Context, l *Lister, u users.User, own func() []T, ask func(context.Context, peers.API) ([]T, error),
) (answers []answer[T], missing []string) {
	for a := range peers.AskAll(ctx, l.Cluster, u, ask) {
		if a.Err != nil {
			missing = append(missing, a.Node)
			continue
		}
		answers = append(answers, answer[T]{a.Node, a.Value})
	}
	slices.SortFunc(answers, func(a, b answer[T]) int { return cmp.Compare(a.node, b.node) })
	slices.Sort(missing)
	return slices.Insert(answers, 0, answer[T]{l.Cluster.Self, own()}), missing
}
