package nodekeys

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/agent/link"
	"ringo/cluster/member"
	"ringo/control/cluster/peers"
	"ringo/control/fault"
	"ringo/control/user/users"
	"ringo/internal/oplock"
	"ringo/internal/panics"
	"ringo/node/log"
	"ringo/node/store"
)

// keysTimeout bounds the wait for a member to describe its keys, or for a witness to store new ones.
const keysTimeout = 5 * time.Second

// Manager describes the keys of the cluster's members, and performs the steps of a key rotation.
type Manager struct {
	Config  *store.Config
	Cluster *peers.Cluster
	Users   *users.Registry
	// WithdrawUpdate is node.Node.WithdrawUpdate.
	WithdrawUpdate func() (digest string, err error)

	updating oplock.Mutex
}

// List describes this node's keys, followed by the other members' keys, sorted by name.
func (k *Manager) List(ctx context.Context, u users.User, q v1.KeysQuery) []v1.NodeKeys {
	if q.Local {
		return []v1.NodeKeys{k.own()}
	}
	ctx, cancel := context.WithTimeout(ctx, keysTimeout)
	defer cancel()
	others := k.otherMembers()
	var asking panics.Group
	for i := range others {
		asking.Go(func() { others[i] = k.ask(ctx, u, others[i]) })
	}
	asking.Wait()
	return append([]v1.NodeKeys{k.own()}, others...)
}

func (k *Manager) own() v1.NodeKeys {
	x := k.Users.Keys().Describe()
	x.Stateless = k.Config.Store().Device() == ""
	return x
}

// otherMembers have only their names, and whether they are witnesses.
func (k *Manager) otherMembers() []v1.NodeKeys {
	all, _ := member.Read(k.Cluster.Member, func(v agent.View) (all []v1.NodeKeys) {
		for _, m := range v.Members {
			if m.Name != k.Cluster.Self {
				all = append(all, v1.NodeKeys{Node: m.Name, Witness: m.Witness})
			}
		}
		return all
	})
	slices.SortFunc(all, func(a, b v1.NodeKeys) int { return strings.Compare(a.Node, b.Node) })
	return all
}

// ask completes an entry of otherMembers.
func (k *Manager) ask(ctx context.Context, u users.User, m v1.NodeKeys) v1.NodeKeys {
	var x v1.NodeKeys
	var err error
	if m.Witness {
		x, err = k.Cluster.Member.WitnessKeys(ctx, m.Node, nil)
	} else {
		x, err = k.Cluster.Peers.API(u, m.Node).OwnKeys(ctx)
	}
	refusal, refused := errors.AsType[*v1.Error](err)
	switch {
	case err == nil:
		x.Node, x.Witness = m.Node, m.Witness
		return x
	case refused && refusal.Status == errcode.NotFound.Status() || errors.Is(err, link.ErrNoKeyUpdate):
		m.Outdated, m.Problem = true, link.ErrNoKeyUpdate.Error()
	default:
		m.Problem = log.Printable(fault.Summary(err))
	}
	return m
}

// Update installs new keys on this node, or relays them to a witness of its cluster.
func (k *Manager) Update(ctx context.Context, name string, u v1.KeyUpdate) (v1.NodeKeys, error) {
	if name == k.Cluster.Self {
		return k.apply(u)
	}
	if !slices.Contains(k.otherMembers(), v1.NodeKeys{Node: name, Witness: true}) {
		return v1.NodeKeys{}, errcode.NotFound.New(name+" is neither this node nor a witness of its cluster", "send the keys to that node")
	}
	ctx, cancel := context.WithTimeout(ctx, keysTimeout)
	defer cancel()
	x, err := k.Cluster.Member.WitnessKeys(ctx, name, &u)
	if err != nil {
		return x, errcode.PeerFailed.New("witness "+name+": "+err.Error(), "")
	}
	return x, nil
}

// apply stores the keys before it uses them, so that the node never restarts with older ones than it has
// confirmed.
func (k *Manager) apply(u v1.KeyUpdate) (v1.NodeKeys, error) {
	k.updating.Lock()
	defer k.updating.Unlock()
	next, err := k.Users.Keys().Accept(u)
	if errors.Is(err, keys.ErrUpdateSignature) {
		return v1.NodeKeys{}, errcode.Invalid.Suggest(err.Error(), remedy.RotateKeys)
	}
	if err != nil {
		return v1.NodeKeys{}, errcode.Conflict.New(err.Error(), "use the newest copy of the key folder")
	}
	withdrawn := ""
	if next.Rotation.SignedImages && !k.Users.Keys().Rotation.SignedImages { // nobody knows who has sent an image that waits
		if withdrawn, err = k.WithdrawUpdate(); err != nil {
			return v1.NodeKeys{}, err
		}
	}
	if err := k.Config.Store().SaveKeys(next); err != nil {
		return v1.NodeKeys{}, errcode.Internal.New("the keys cannot be stored on node.state: "+err.Error(), "repair node.state")
	}
	if k.Cluster.Member != nil {
		if err := k.Cluster.Member.SetKeys(next); err != nil {
			return v1.NodeKeys{}, err
		}
	}
	k.Users.SetKeys(next)
	k.Cluster.Peers.CloseUntrusted()
	now := k.own()
	now.Withdrawn = withdrawn
	return now, nil
}
