package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"go.yaml.in/yaml/v4"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/config/settings"
	"ringo/internal/wait"
)

var networkFields = []field{
	{name: "name", mode: required, indirect: true, about: "A change renames the network, whose VMs keep their links."},
	{name: "uplinks", kind: kindList, about: "NICs of each node. Several form a bond."},
	{name: "on", about: "In the place of uplinks: the network whose uplinks it shares. It needs vlan."},
	{name: "vlan", kind: kindNumber, mode: unmanaged},
	{name: "node_vlan", kind: kindNumber, mode: unmanaged, about: "The VLAN of the nodes' own addresses, on a network whose VMs are untagged."},
	{name: "routes", kind: kindList, mode: unmanaged, canonical: canonicalRoute, about: "Static routes of each node, as SUBNET via ROUTER."},
	{name: "allowed_sources", kind: kindList, canonical: canonicalSubnet, mode: unmanaged, about: "Who may connect to the page and the API; [] is anybody."},
	{name: "nat", canonical: canonicalAddress, about: "In the place of uplinks: a subnet in which VMs get DHCP, DNS and a way out through their node's address."},
	{name: "nat_via", about: "The network that is that way out. Default: the management network."},
	{name: "forwards", kind: kindList, canonical: canonicalForward, about: "Ports of each node that lead to a VM, such as tcp/2222=web:22."},
	{name: "mtu", kind: kindNumber, initial: int64(1500)},
	{name: "bond", initial: "active-backup", canonical: canonicalChoice, about: "active-backup, lacp or static."},
	{name: "lacp_rate", canonical: canonicalChoice, about: "slow or fast."},
	{name: "bond_hash", canonical: canonicalChoice, about: "layer2, layer2+3 or layer3+4."},
	{name: "node", mode: output, indirect: true, about: "A node that has the network."},
}

const (
	// trialLimit is longer than a node's trial of changed networks with its rollback.
	trialLimit = 2 * time.Minute
	// trialDelay is longer than a member takes to follow its cluster's settings.
	trialDelay = 500 * time.Millisecond
	trialProbe = 3 * time.Second
)

// editingNetworks serializes changes, since all networks are in one text, and a node has one trial at a time.
var editingNetworks sync.Mutex

type networks struct{}

// networkText is the cluster's settings, or the ringo.yaml of a node that is in none.
type networkText struct {
	*settings.Tree
	version string
	shared  bool
}

func readNetworks(o *operation) (*networkText, error) {
	now, err := o.on("").Settings().Shared(o.ctx)
	shared := !inNoCluster(err)
	if !shared {
		now, err = o.on("").Settings().Get(o.ctx)
	}
	if err != nil {
		return nil, err
	}
	tree, err := settings.Read([]byte(now.Text))
	return &networkText{tree, now.Version, shared}, err
}

// entry returns the keys of a network; nil if there is none.
func (t *networkText) entry(name string) (keys map[string]any, err error) {
	if text, _ := t.Get("networks", name); text != nil {
		err = yaml.Load(text, &keys)
	}
	return keys, err
}

func networkOf(keys map[string]any) object {
	actual := fromAPI(networkFields, keys)
	for _, f := range networkFields {
		if text, ok := actual[f.name].(string); ok && f.kind == kindList { // ringo.yaml also takes a list with commas
			actual[f.name] = listOf(strings.FieldsFunc(text, func(r rune) bool { return r == ',' }))
		} else if f.kind == kindText && !f.indirect && !ok { // the empty list with which a cluster removes a key
			actual[f.name] = ""
		}
	}
	actual["mtu"], actual["bond"] = cmp.Or(actual.number("mtu"), 1500), cmp.Or(actual.text("bond"), "active-backup")
	return actual
}

func (networks) read(o *operation, state object) (object, error) {
	t, err := readNetworks(o)
	if err != nil {
		return nil, err
	}
	name := t.PresentNetworkName(state.text("name")) // after a rename by hand, the plan renames it back
	keys, err := t.entry(name)
	if err != nil {
		return nil, err
	}
	if keys == nil || !t.shared { // another single node may have a network of that name
		all, err := o.cluster(o.ctx)
		if err := cmp.Or(err, checkAbsent(all, state.text("node"))); err != nil || keys == nil {
			return nil, err
		}
	}
	actual := networkOf(keys)
	actual["name"], actual["node"] = name, o.self()
	return actual, nil
}

func (networks) check(*operation, object, object, object) error { return nil }

func (networks) create(o *operation, config object) (object, error) {
	name := config.text("name")
	own, err := o.on("").Node().Networks(o.ctx)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(own, func(n v1.Network) bool { return n.Name == name }) {
		return nil, errors.New("it exists already; import it")
	}
	err = editNetwork(o, name, func(t *networkText, keys map[string]any) error {
		if keys != nil {
			return errors.New("it exists already; import it")
		}
		return cmp.Or(t.PutJSON("networks", name, []byte("{}")), t.change(name, config, nil))
	})
	if err != nil {
		return nil, err
	}
	return config, nil
}

func (networks) update(o *operation, config, prior object) (object, error) {
	name := config.text("name")
	if name != prior.text("name") {
		if err := renameNetwork(o, prior.text("name"), name); err != nil {
			return prior, err
		}
		prior = maps.Clone(prior)
		prior["name"] = name
	}
	return prior, editNetwork(o, name, func(t *networkText, keys map[string]any) error {
		if keys == nil {
			return errors.New("it exists no more")
		}
		return t.change(name, config, keys)
	})
}

func renameNetwork(o *operation, from, to string) error {
	editingNetworks.Lock()
	defer editingNetworks.Unlock()
	done, err := o.on("").Node().RenameNetwork(o.ctx, from, to)
	o.warnAll(done.Warnings)
	return err
}

// change writes the keys that differ, and keeps all others.
func (t *networkText) change(name string, config object, keys map[string]any) error {
	actual := networkOf(keys)
	wanted, changes := plan(networkFields, config, actual), map[string]any{}
	for _, f := range networkFields {
		switch v := wanted[f.name]; {
		case f.indirect || f.same(v, actual[f.name]):
		case f.same(v, f.zero()), f.name == "bond" && f.same(v, f.initial): // a network on another one has no bond
			changes[f.apiKey()] = nil
		default:
			changes[f.apiKey()] = v
		}
	}
	text, err := json.Marshal(changes)
	if err != nil {
		return err
	}
	if !t.shared {
		return t.Update("networks", name, text)
	}
	shared := settings.Shared{Tree: t.Tree}
	if keys != nil && config.text("on") != "" && actual.text("on") == "" {
		err = shared.Update("networks", name, []byte("{uplinks: null, bond: null, lacp-rate: null, bond-hash: null}")) // also removes the values for individual nodes
	}
	return cmp.Or(err, shared.UpdateCommon("networks", name, text))
}

func (networks) delete(o *operation, state object) error {
	name := state.text("name")
	own, err := o.on("").Node().Networks(o.ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(own, func(n v1.Network) bool { return n.Name == name && len(n.Addresses) > 0 }) {
		return errors.New("the nodes have addresses in it; delete it by ringoctl net delete, or remove it from the state")
	}
	return editNetwork(o, name, func(t *networkText, _ map[string]any) error {
		t.Delete("networks", name)
		return nil
	})
}

// editNetwork changes the text that defines a network, and waits until the nodes keep the change.
func editNetwork(o *operation, name string, edit func(*networkText, map[string]any) error) error {
	editingNetworks.Lock()
	defer editingNetworks.Unlock()
	var onTrial []string
	err := retryStale(o.ctx, func() error {
		t, err := readNetworks(o)
		if err != nil {
			return err
		}
		keys, err := t.entry(name)
		if err == nil {
			err = edit(t, keys)
		}
		if err != nil {
			return err
		}
		text, err := t.Text()
		if err != nil {
			return err
		}
		if !t.shared {
			if keys != nil {
				onTrial = []string{o.self()}
			}
			return o.on("").Settings().Apply(o.ctx, t.version, string(text))
		}
		done, err := o.on("").Settings().ApplyShared(o.ctx, t.version, string(text), false)
		o.warnAll(done.Warnings)
		for _, c := range done.Changes {
			if c.Action != settings.Added {
				onTrial = append(onTrial, c.Node)
			}
		}
		if err == nil {
			wait.Sleep(o.ctx, trialDelay)
		}
		return err
	})
	for _, node := range onTrial {
		if err == nil {
			err = awaitTrial(o, node)
		}
	}
	return err
}

// awaitTrial asks a node on new connections, which shows it that it can still be reached.
func awaitTrial(o *operation, node string) error {
	config := o.entry
	if node != o.self() {
		config.Via = node
	}
	kept, err := poll(o.ctx, trialLimit, func() (bool, error) {
		api := client.New(config)
		defer api.Close()
		ctx, cancel := context.WithTimeout(o.ctx, trialProbe)
		defer cancel()
		x, err := api.Settings().NetworkChange(ctx)
		if err == nil && x.State == v1.NetworksRolledBack {
			return false, fmt.Errorf("node %s has rolled the change back, for lack of %s", node, strings.Join(x.Missing, ", "))
		}
		return err == nil && x.State == v1.NetworksKept, nil
	})
	if err == nil && !kept {
		err = fmt.Errorf("node %s has not said whether it keeps the change", node)
	}
	return err
}
