package main

import (
	"errors"
	"fmt"
	"slices"

	"ringo/api/client"
	v1 "ringo/api/v1"
)

var firewallGroupFields = []field{
	{name: "name", mode: required, replaces: true},
	{name: "tags", kind: kindSet, about: "The group applies to all NICs of the VMs with one of these tags."},
	{name: "in", kind: kindObjects, fields: ruleFields("from"), indirect: true, about: "Rules for connections to the guest, in order. Default: all are allowed."},
	{name: "out", kind: kindObjects, fields: ruleFields("to"), indirect: true, about: "Rules for connections from the guest, in order. Default: all are allowed."},
	{name: "log", kind: kindBool},
	{name: "priority", kind: kindNumber, about: "Of a NIC's groups, those with a higher priority come first."},
	{name: "node", mode: output, indirect: true, about: "A node that has the group."},
}

func ruleFields(peer string) []field {
	return []field{
		{name: "allow", kind: kindList, canonical: canonicalChoice, about: "Services such as tcp/443, udp/5000-5010, ping or any."},
		{name: "deny", kind: kindList, canonical: canonicalChoice, about: "In the place of allow."},
		{name: peer, kind: kindList, canonical: canonicalSubnet, about: "Addresses, subnets, address sets or tag:NAME. Default: any."},
		{name: "comment", canonical: verbatim},
	}
}

// directions maps each list of rules to the key that holds a rule's peers.
var directions = map[string]string{"in": "from", "out": "to"}

var addressSetFields = []field{
	{name: "name", mode: required, replaces: true},
	{name: "addresses", kind: kindList, mode: required, canonical: canonicalSubnet},
	{name: "node", mode: output, indirect: true, about: "A node that has the set."},
}

// editFirewall runs a change of the firewall. It holds editingNetworks, because
// the firewall and the networks are stored in the same text.
func editFirewall(o *operation, change func(client.Firewall) (v1.Applied, error)) error {
	editingNetworks.Lock()
	defer editingNetworks.Unlock()
	done, err := change(o.on("").Firewall())
	o.warnAll(done.Warnings)
	return err
}

// checkGone is called when the provider's node lacks an object. It fails if the
// object may still exist on the node that the state names.
func checkGone(o *operation, state object) error {
	all, err := o.cluster(o.ctx)
	if err != nil {
		return err
	}
	return checkAbsent(all, state.text("node"))
}

type firewallGroups struct{}

func (firewallGroups) read(o *operation, state object) (object, error) {
	all, err := o.on("").Firewall().Local(o.ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all.Groups, func(g v1.FirewallGroupStatus) bool { return g.Name == state.text("name") })
	if i < 0 {
		return nil, checkGone(o, state)
	}
	g := all.Groups[i].FirewallGroup
	actual := fromAPI(firewallGroupFields, g)
	for direction, rules := range map[string][]v1.FirewallRule{"in": g.In, "out": g.Out} {
		peer, list, before := directions[direction], []any{}, state.children(direction)
		for i, r := range rules {
			rule := fromAPI(ruleFields(peer), r)
			if len(rule.texts(peer)) == 0 && i < len(before) && slices.ContainsFunc(before[i].texts(peer), isAny) { // the node omits the peer "any"
				rule[peer] = before[i][peer]
			}
			list = append(list, rule)
		}
		actual[direction] = list
	}
	actual["node"] = o.self()
	return actual, nil
}

func isAny(peer string) bool { return canonicalChoice(peer) == "any" }

// check refuses an empty list of peers, which the node would take for "any".
func (firewallGroups) check(_ *operation, config, _, _ object) (err error) {
	for direction, peer := range directions {
		for i, rule := range config.children(direction) {
			if list, ok := rule[peer].([]any); ok && len(list) == 0 {
				err = errors.Join(err, fmt.Errorf("%s[%d].%s is empty; leave the rule out to match nothing, or the key to match any address", direction, i, peer))
			}
		}
	}
	return err
}

func groupOf(config object) v1.FirewallGroup {
	rules := func(direction string) (all []v1.FirewallRule) {
		for _, r := range config.children(direction) {
			all = append(all, v1.FirewallRule{Allow: r.texts("allow"), Deny: r.texts("deny"), From: r.texts("from"), To: r.texts("to"), Comment: r.text("comment")})
		}
		return all
	}
	return v1.FirewallGroup{
		Name: config.text("name"), Tags: config.texts("tags"), In: rules("in"), Out: rules("out"),
		Log: config.flag("log"), Priority: int(config.number("priority")),
	}
}

func (firewallGroups) create(o *operation, config object) (object, error) {
	if err := editFirewall(o, func(f client.Firewall) (v1.Applied, error) { return f.CreateGroup(o.ctx, groupOf(config)) }); err != nil {
		return nil, err
	}
	return config, nil
}

func (firewallGroups) update(o *operation, config, _ object) (object, error) {
	return config, editFirewall(o, func(f client.Firewall) (v1.Applied, error) {
		return f.ChangeGroup(o.ctx, config.text("name"), client.Any, groupOf(config))
	})
}

func (firewallGroups) delete(o *operation, state object) error {
	return editFirewall(o, func(f client.Firewall) (v1.Applied, error) { return f.DeleteGroup(o.ctx, state.text("name")) })
}

type addressSets struct{}

func (addressSets) read(o *operation, state object) (object, error) {
	all, err := o.on("").Firewall().Local(o.ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all.AddressSets, func(s v1.AddressSetStatus) bool { return s.Name == state.text("name") })
	if i < 0 {
		return nil, checkGone(o, state)
	}
	actual := fromAPI(addressSetFields, all.AddressSets[i].AddressSet)
	actual["node"] = o.self()
	return actual, nil
}

func (addressSets) check(*operation, object, object, object) error { return nil }

func setOf(config object) v1.AddressSet {
	return v1.AddressSet{Name: config.text("name"), Addresses: append([]string{}, config.texts("addresses")...)}
}

func (addressSets) create(o *operation, config object) (object, error) {
	if err := editFirewall(o, func(f client.Firewall) (v1.Applied, error) { return f.CreateAddressSet(o.ctx, setOf(config)) }); err != nil {
		return nil, err
	}
	return config, nil
}

func (addressSets) update(o *operation, config, _ object) (object, error) {
	return config, editFirewall(o, func(f client.Firewall) (v1.Applied, error) {
		return f.ChangeAddressSet(o.ctx, config.text("name"), client.Any, setOf(config))
	})
}

func (addressSets) delete(o *operation, state object) error {
	return editFirewall(o, func(f client.Firewall) (v1.Applied, error) { return f.DeleteAddressSet(o.ctx, state.text("name")) })
}
