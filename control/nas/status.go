package nas

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/control/user/users"
	"ringo/internal/limits"
	"ringo/internal/panics"
	"ringo/node/log"
	"ringo/node/storage/hostdisk"
	"ringo/node/storage/shares"
	"ringo/storage/share"
)

// statusTime is how long a listing waits for the servers. It is below peers.Timeout, because another node may be
// waiting for the listing.
const statusTime = peers.Timeout * 3 / 4

// check is a query of a share's space. It keeps running after the requests that wait for it have given up.
type check struct {
	done        chan struct{} // closed once the other fields are set
	total, free uint64
	err         error
}

// check returns the check in flight for a share, and starts one if there is
// none.
func (m *Manager) check(s bundle.Share) *check {
	m.mu.Lock()
	defer m.mu.Unlock()
	if c := m.checks[s]; c != nil {
		return c
	}
	if m.checks == nil {
		m.checks = map[bundle.Share]*check{}
	}
	c := &check{done: make(chan struct{})}
	m.checks[s] = c
	panics.Go(func() {
		defer close(c.done)
		ctx, cancel := context.WithTimeout(context.Background(), shares.ProbeTime)
		defer cancel()
		c.err = panics.Catch(func() (err error) {
			c.total, c.free, err = m.Shares.Space(ctx, s.Name)
			return err
		})
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.checks, s)
	})
	return c
}

// Local lists the shares with their state as seen from this node.
func (m *Manager) Local(ctx context.Context) (all []v1.ShareStatus) {
	defined, checks := m.Shares.Defined(), []*check{}
	for _, s := range defined {
		checks = append(checks, m.check(s))
	}
	ctx, cancel := context.WithTimeout(ctx, statusTime)
	defer cancel()
	for i, s := range defined {
		x, c := v1.ShareStatus{Share: describe(s), State: v1.ShareUp, UsedBy: m.usersOf(s.Name)}, checks[i]
		err := cmp.Or(m.Shares.Failure(s.Name), share.ErrUnreachable)
		if await(ctx, c.done) {
			x.Size, x.Free, err = c.total, c.free, c.err
		}
		if err != nil {
			x.State, x.Problems = v1.ShareDown, []v1.ShareProblem{{Node: m.Cluster.Self, Reason: reason(err)}}
		}
		all = append(all, x)
	}
	return all
}

// usersOf names the users of a share on this node, which prevent its deletion.
func (m *Manager) usersOf(name string) []string {
	all := m.Shares.Users(name)
	for _, u := range m.LUNs.List() {
		if shares.NameOf(u.Name) == name {
			all = append(all, u.User)
		}
	}
	for _, v := range m.Definitions.Current().VMs {
		if slices.ContainsFunc(v.CDROMs, func(d bundle.CDROM) bool { return shares.NameOf(d.Share) == name }) {
			all = append(all, hostdisk.VMUser(v.Name))
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// await waits until done is closed or ctx ends, and reports whether done is closed.
func await(ctx context.Context, done chan struct{}) bool {
	select {
	case <-done:
	case <-ctx.Done():
	}
	select {
	case <-done:
		return true
	default:
		return false
	}
}

func reason(err error) string {
	return log.Printable(limits.Cut(shares.Silence(err).Error(), limits.ProblemText))
}

func describe(s bundle.Share) v1.Share {
	x := v1.Share{Name: s.Name, URL: s.URL, Site: s.Site, Library: new(!s.NoLibrary)}
	if s.Secret != "" {
		x.Secret = bundle.HiddenSecret
	}
	return x
}

func (m *Manager) askOthers(ctx context.Context, u users.User) iter.Seq[peers.Answer[[]v1.ShareStatus]] {
	return peers.AskAll(ctx, m.Cluster, u, func(ctx context.Context, a peers.API) ([]v1.ShareStatus, error) { return a.OwnShares(ctx) })
}

// List lists the shares with their state on all nodes. missing lists the nodes that did not answer.
func (m *Manager) List(ctx context.Context, u users.User) (all []v1.ShareStatus, missing []string) {
	if len(m.Shares.Defined()) == 0 {
		return nil, nil
	}
	var own panics.Group
	own.Go(func() { all = m.Local(ctx) })
	answers := slices.Collect(m.askOthers(ctx, u))
	slices.SortFunc(answers, func(a, b peers.Answer[[]v1.ShareStatus]) int { return cmp.Compare(a.Node, b.Node) })
	own.Wait()
	for _, a := range answers {
		if a.Err != nil {
			missing = append(missing, a.Node)
		}
		for _, theirs := range a.Value {
			if i := slices.IndexFunc(all, func(x v1.ShareStatus) bool { return x.Name == theirs.Name }); i >= 0 {
				merge(&all[i], theirs)
			}
		}
	}
	return all, missing
}

func merge(x *v1.ShareStatus, theirs v1.ShareStatus) {
	if x.State != theirs.State {
		x.State = v1.ShareDegraded
	}
	if x.Size == 0 {
		x.Size, x.Free = theirs.Size, theirs.Free
	}
	x.Problems = append(x.Problems, theirs.Problems...)
	x.UsedBy = slices.Compact(slices.Sorted(slices.Values(append(x.UsedBy, theirs.UsedBy...))))
}
