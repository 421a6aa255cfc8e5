package rename

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/errcode"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/config/settings"
	"ringo/control/cluster/peers"
	"ringo/control/configuration"
	"ringo/control/fault"
	"ringo/control/replica"
	"ringo/control/replicated"
	"ringo/control/user/users"
	"ringo/internal/limits"
	"ringo/internal/oplock"
	"ringo/internal/release"
	"ringo/internal/wait"
	"ringo/node"
	"ringo/node/log"
)

// patience is how long a request waits for the definitions of HA VMs, each of which is a commit of its own.
const patience = 5 * time.Second

// Renamer renames networks. It is safe for concurrent use.
type Renamer struct {
	Node        *node.Node
	Cluster     *peers.Cluster
	Log         *log.Source
	Definitions *configuration.Definitions
	Users       *users.Manager
	Replicas    *replica.Manager
	// Pending maps the old name of a network that each member defines by itself to the new one.
	Pending replicated.Table

	renaming oplock.Mutex // one request at a time
	follower follower
	failed   atomic.Pointer[map[string]string] // why this node has not made a pending rename, by the old name
	wanted   wait.Signal                       // a request has left work for Run
}

// Rename renames a network on all nodes that have it. Repeating a rename completes it.
func (r *Renamer) Rename(ctx context.Context, u users.User, from, to string) (done v1.NetworkRenamed, err error) {
	r.renaming.Lock()
	defer r.renaming.Unlock()
	if err := r.check(from, to); err != nil {
		return done, err
	}
	done.Cluster = r.Definitions.IsShared("networks", from) || r.Definitions.IsShared("networks", to) && r.isDone(from, to)
	if done.Cluster || !r.Cluster.Joined() {
		done.Warnings, err = r.edit(ctx, u, from, to)
	} else {
		done.Warnings, err = r.renameOnEach(ctx, u, from, to)
	}
	if err != nil {
		return v1.NetworkRenamed{}, err
	}
	done.Warnings = append(done.Warnings, r.followInQuotas(ctx, from, to)...)
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	left := r.followEverywhere(ctx)
	for left > 0 && wait.Sleep(ctx, patience/20) { // the other members take a moment to follow the cluster's settings
		left = r.followEverywhere(ctx)
	}
	if left > 0 {
		done.Warnings = append(done.Warnings, fmt.Sprintf("%d HA VMs are in %s, and get that name into their stored definitions in the background", left, to))
		r.wanted.Notify()
	}
	return done, nil
}

// RenameHere renames this node's own network, if it has one. Another member asks for that.
func (r *Renamer) RenameHere(ctx context.Context, u users.User, from, to string) error {
	if r.find(from) == nil || r.Definitions.IsShared("networks", from) {
		return nil
	}
	_, err := r.edit(ctx, u, from, to)
	return err
}

// find returns this node's network with a present name, or nil.
func (r *Renamer) find(name string) *bundle.Network {
	all := r.Definitions.Current().Networks
	if i := slices.IndexFunc(all, func(n bundle.Network) bool { return n.Name == name }); i >= 0 {
		return &all[i]
	}
	return nil
}

// isDone reports whether this node has made a rename.
func (r *Renamer) isDone(from, to string) bool {
	return r.Definitions.Current().PresentNetworkName(from) == to
}

func (r *Renamer) check(from, to string) error {
	switch {
	case !bundle.IsName(to) || to == v1.NoNetwork:
		const expected = "1 to 63 letters, digits, '.', '_' and '-' that begin with a letter or digit, and not " + v1.NoNetwork
		return fault.Field("name", "found %s, expected %s", limits.Quote(to), expected)
	case from == to:
		return fault.Field("name", "the network has the name %s already", to)
	}
	for old, name := range r.Pending.All() {
		if other := []string{old, string(name)}; !slices.Equal(other, []string{from, to}) && (slices.Contains(other, from) || slices.Contains(other, to)) {
			return errcode.Conflict.New("not all nodes have renamed "+old+" to "+string(name)+" yet", "wait until they are up, and have done that")
		}
	}
	return r.Node.Level().Require(release.Level05, "renaming a network")
}

// checkNames refuses a rename that a node's networks do not allow.
func checkNames(node string, networks []v1.Network, from, to string) error {
	for _, n := range networks {
		switch renamed := n.Name == to && slices.Contains(n.FormerNames, from); {
		case n.Name == from && len(n.FormerNames) >= bundle.MaxFormerNames && !slices.Contains(n.FormerNames, from):
			found := fmt.Sprintf("the network %s has %d former names already", from, len(n.FormerNames))
			return errcode.Conflict.New(found, "remove one from its former-names")
		case n.Name == from || renamed:
		case n.Name == to:
			return errcode.Exists.New("node "+node+" has a network "+to+" already", "choose another name")
		case slices.Contains(n.FormerNames, to):
			return errcode.Exists.New(to+" is a former name of the network "+n.Name+" on node "+node, "choose another name, or remove it from that network's former-names")
		}
	}
	return nil
}

func (r *Renamer) checkHere(from, to string) error {
	var own []v1.Network
	for _, n := range r.Definitions.Current().Networks {
		own = append(own, v1.Network{Name: n.Name, FormerNames: n.FormerNames})
	}
	return checkNames(r.Cluster.Self, own, from, to)
}

func noNetwork(node, name string) error {
	return errcode.NotFound.New("node "+node+" has no network "+limits.Quote(name), "ask a node that has it")
}

// edit makes the write that decides a rename, unless that was made before.
func (r *Renamer) edit(ctx context.Context, u users.User, from, to string) (warnings []string, err error) {
	if r.isDone(from, to) {
		return nil, nil
	}
	if err := r.checkHere(from, to); err != nil {
		return nil, err
	}
	done, err := r.Definitions.Edit(ctx, u, "networks", from, func(t *settings.Tree) error {
		if !t.RenameNetwork(from, to) {
			return noNetwork(r.Cluster.Self, from)
		}
		return nil
	})
	return done.Warnings, err
}

func networksOf(ctx context.Context, api peers.API) ([]v1.Network, error) {
	return client.Get[[]v1.Network](ctx, api.Client, "/v1/networks?brief=true")
}

// renameOnEach renames a network that each member defines by itself. VMs migrate by that name, so all must follow.
func (r *Renamer) renameOnEach(ctx context.Context, u users.User, from, to string) (warnings []string, err error) {
	for a := range peers.AskAll(ctx, r.Cluster, u, networksOf) {
		if err := checkNames(a.Node, a.Value, from, to); err != nil {
			return nil, err
		}
	}
	if r.find(from) == nil && !r.isDone(from, to) {
		return nil, noNetwork(r.Cluster.Self, from)
	}
	if err := r.checkHere(from, to); err != nil {
		return nil, err
	}
	// The record comes first, so that the others follow even if this node loses its power next.
	if _, err := r.Pending.Set(ctx, from, []byte(to)); err != nil { // the nodes that it misses are named below
		return nil, err
	}
	if _, err := r.edit(ctx, u, from, to); err != nil {
		warnings = []string{"node " + r.Cluster.Self + " renames its network when it can: " + fault.Summary(err)}
	}
	path := "/v1/networks/" + url.PathEscape(from) + "/rename?local=true"
	rename := func(ctx context.Context, api peers.API) (done v1.NetworkRenamed, err error) {
		return done, api.Do(ctx, http.MethodPost, path, "", v1.NetworkRename{Name: to}, nil)
	}
	for a := range peers.AskAll(ctx, r.Cluster, u, rename) {
		if a.Err != nil {
			warnings = append(warnings, "node "+a.Node+" renames its network when it can: "+fault.Summary(a.Err))
		}
	}
	slices.Sort(warnings)
	return warnings, nil
}

// followInQuotas gives the new name to the quotas that have the old one.
func (r *Renamer) followInQuotas(ctx context.Context, from, to string) (warnings []string) {
	for _, owner := range r.Users.Keys().Active() {
		if !slices.Contains(owner.Quota.Networks.List(), from) {
			continue
		}
		done, err := r.Users.Update(ctx, owner.Name, func(u *keys.User) {
			quota := u.Quota
			names := slices.DeleteFunc(quota.Networks.List(), func(name string) bool { return name == from || name == to })
			quota.Networks = v1.NamesOf(append(names, to)...)
			u.Apply(v1.UserChange{Quota: &quota})
		})
		if err != nil {
			done.Warnings = []string{"the quota of " + owner.Name + " keeps the old name, which still counts: " + fault.Summary(err)}
		}
		warnings = append(warnings, done.Warnings...)
	}
	slices.Sort(warnings)
	return slices.Compact(warnings)
}
