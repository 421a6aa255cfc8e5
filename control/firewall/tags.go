package firewall

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/cluster/agent"
	"ringo/cluster/member"
	"ringo/control/cluster/peers"
	"ringo/control/replicated"
	"ringo/internal/wait"
	"ringo/node"
	"ringo/node/network"
)

const (
	// refreshInterval is how often the VMs and the other nodes' records are polled.
	refreshInterval = 500 * time.Millisecond
	// Linger is how long a tag keeps matching a VM that has disappeared from a
	// node or from the HA VMs. A VM that migrates, or is protected or
	// unprotected, appears in another record within that time, so it loses no
	// connection.
	Linger = 15 * time.Second
)

// Tags resolves the tags that firewall rules name to the declared addresses of the cluster's VMs, and passes the
// result to the node. The addresses of HA VMs come from the cluster's state, and the others from Records. Tags is
// safe for concurrent use.
type Tags struct {
	Node    *node.Node
	Cluster *peers.Cluster
	// Records has one record per member, which only that member writes. A
	// record has a line "TAG ADDRESS..." for each tag of the member's non-HA
	// VMs.
	Records replicated.Table

	mu        sync.Mutex
	bundle    *bundle.Bundle
	wanted    []string // the tags that the rules in bundle name
	ha        map[string]parsedVM
	haIndex   uint64 // of the cluster's state from which ha was parsed
	listIndex uint64 // of the cluster's state whose VMs protected lists; 0 if it lists none
	local     recent
	protected recent
	own       []byte            // this node's record
	records   map[string][]byte // the other members' records
	warned    bool
}

type parsedVM struct {
	text string
	def  *bundle.VM // nil if the text cannot be parsed
}

// Run keeps the addresses current until ctx ends.
func (t *Tags) Run(ctx context.Context) {
	for ok := t.Cluster.Member != nil; ok; ok = wait.Sleep(ctx, refreshInterval) {
		t.Refresh()
	}
}

// Refresh publishes this node's record, and updates the node's addresses of tags if anything has changed.
func (t *Tags) Refresh() {
	t.mu.Lock()
	defer t.mu.Unlock()
	changed := false
	if b := t.Node.Config.Bundle(); b != nil && b != t.bundle {
		wanted := PeerTags(b.FirewallGroups...)
		t.bundle, t.wanted, changed = b, wanted, !slices.Equal(wanted, t.wanted)
	}
	var local []*bundle.VM
	var index uint64
	records := map[string][]byte{}
	if len(t.wanted) > 0 && t.Cluster.Joined() {
		for _, v := range t.Node.VMs.Local() {
			local = append(local, v.Latest())
		}
		t.parseHA()
		index, records = t.haIndex, t.othersRecords()
	}
	now := time.Now()
	changed = t.local.set(local) || changed
	if t.local.expire(now) || changed {
		t.own, changed = encode(t.local.tagged(t.wanted)), true
	}
	t.publish()
	changed = t.listHA(index) || changed
	if t.protected.expire(now) || changed || !maps.EqualFunc(records, t.records, bytes.Equal) {
		all := t.protected.tagged(t.wanted)
		for _, record := range append(slices.Collect(maps.Values(records)), t.own) {
			decode(record, all)
		}
		t.records = records
		t.Node.Networks.SetClusterTags(all)
	}
}

// othersRecords returns the records of the other members. On the leader, it also deletes the records of former
// members.
func (t *Tags) othersRecords() map[string][]byte {
	all, members := t.Records.All(), t.Cluster.OtherNodes()
	delete(all, t.Cluster.Self)
	for node := range all {
		if !slices.Contains(members, node) {
			delete(all, node)
			if t.Cluster.Leased() && t.Node.HA.Leads() {
				t.Records.DeleteLater(node)
			}
		}
	}
	return all
}

func (t *Tags) publish() {
	if stored, _ := t.Records.Get(t.Cluster.Self); bytes.Equal(stored, t.own) {
		return
	}
	err := t.Records.SetLater(t.Cluster.Self, t.own)
	if err != nil && !t.warned {
		t.Node.Log.Errorf("on other nodes the tags in firewall rules stand for outdated addresses of this node's VMs: %v", err)
	}
	t.warned = err != nil
}

// haVMs returns the definitions of the HA VMs, sorted by name.
func (t *Tags) haVMs() []*bundle.VM {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.parseHA()
	all := t.parsedHA()
	slices.SortFunc(all, func(a, b *bundle.VM) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// parseHA brings t.ha up to date. It does nothing while the cluster's state stays the same, and otherwise parses only
// the definitions that have changed. The caller holds t.mu.
func (t *Tags) parseHA() {
	type definitions struct {
		index  uint64
		byName map[string]parsedVM
	}
	next, _ := member.Read(t.Cluster.Member, func(v agent.View) definitions {
		if v.Index == t.haIndex {
			return definitions{index: v.Index}
		}
		all := make(map[string]parsedVM, len(v.VMs))
		for name, x := range v.VMs {
			all[name] = parsedVM{text: x.Definition}
		}
		return definitions{v.Index, all}
	})
	b := t.Node.Config.Bundle()
	if next.index == t.haIndex || b == nil {
		return
	}
	for name, x := range next.byName {
		if last := t.ha[name]; last.text == x.text {
			x = last
		} else {
			x.def = b.SkimVM([]byte(x.text))
		}
		next.byName[name] = x
	}
	t.ha, t.haIndex = next.byName, next.index
}

// parsedHA returns the definitions in t.ha that could be parsed. The caller holds t.mu.
func (t *Tags) parsedHA() (all []*bundle.VM) {
	for _, x := range t.ha {
		if x.def != nil {
			all = append(all, x.def)
		}
	}
	return all
}

// listHA gives t.protected the VMs of t.ha, or none if index is 0. It reports whether any tags or addresses have
// changed. The caller holds t.mu.
func (t *Tags) listHA(index uint64) (changed bool) {
	if index == t.listIndex {
		return false
	}
	t.listIndex = index
	if index == 0 {
		return t.protected.set(nil)
	}
	return t.protected.set(t.parsedHA())
}

// recent remembers the VMs in a list, including VMs that left the list less than Linger ago.
type recent struct {
	listed  map[string]*bundle.VM
	left    map[string]sighting
	checked time.Time // the last call of expire, when the list was still valid
}

type sighting struct {
	def  *bundle.VM
	last time.Time
}

// set replaces the list, and reports whether any tags or addresses have changed.
func (r *recent) set(all []*bundle.VM) (changed bool) {
	if r.left == nil {
		r.left = map[string]sighting{}
	}
	listed := make(map[string]*bundle.VM, len(all))
	for _, d := range all {
		was := cmp.Or(r.listed[d.Name], r.left[d.Name].def)
		changed = changed || was != d && (was == nil || !slices.Equal(was.Tags, d.Tags) || !reflect.DeepEqual(addressesOf(was), addressesOf(d)))
		listed[d.Name] = d
		delete(r.left, d.Name)
	}
	for name, d := range r.listed {
		if listed[name] == nil {
			r.left[name] = sighting{d, r.checked}
		}
	}
	r.listed = listed
	return changed
}

// expire forgets the VMs that left the list more than Linger ago, and reports whether there was any.
func (r *recent) expire(now time.Time) (changed bool) {
	r.checked = now
	before := len(r.left)
	maps.DeleteFunc(r.left, func(_ string, s sighting) bool { return now.Sub(s.last) > Linger })
	return len(r.left) != before
}

// tagged returns the addresses of the remembered VMs, for each of the given tags.
func (r *recent) tagged(tags []string) network.Tagged {
	all := network.Tagged{}
	for _, d := range r.listed {
		all.Add(d)
	}
	for _, s := range r.left {
		all.Add(s.def)
	}
	maps.DeleteFunc(all, func(tag string, _ []netip.Prefix) bool { return !slices.Contains(tags, tag) })
	return all
}

func addressesOf(d *bundle.VM) (all []netip.Prefix) {
	for i := range d.NICs {
		all = append(all, d.NICs[i].Addresses...)
	}
	return all
}

func encode(all network.Tagged) (record []byte) {
	for _, tag := range slices.Sorted(maps.Keys(all)) {
		record = append(record, tag...)
		for _, a := range slices.Compact(slices.SortedFunc(slices.Values(all[tag]), netip.Prefix.Compare)) {
			record = fmt.Append(record, " ", a.String())
		}
		record = append(record, '\n')
	}
	return record
}

// decode adds the addresses in a record to to. It skips malformed ones.
func decode(record []byte, to network.Tagged) {
	for line := range strings.Lines(string(record)) {
		tag, addresses, _ := strings.Cut(line, " ")
		for text := range strings.FieldsSeq(addresses) {
			if a, err := netip.ParsePrefix(text); err == nil {
				to[tag] = append(to[tag], a)
			}
		}
	}
}
