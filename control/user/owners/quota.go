package owners

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/vm/vms"
	"ringo/internal/vmid"
)

// Usage returns an owner's quota, and how much of it the owner's VMs use. VMs count whether they are on or off.
func (m *Manager) Usage(ctx context.Context, u users.User) (v1.QuotaUsage, error) {
	var q v1.QuotaUsage
	if account := m.Users.Keys().User(u.Name); account != nil {
		q.Quota = account.Quota
	}
	owner, owns := m.asOwner(u)
	if !isOwner(u) || !owns {
		return q, nil
	}
	for _, v := range m.Locator.List(ctx, owner) {
		d := v.Latest()
		if d.Template {
			continue
		}
		if !v.Protected && v.State == v1.StateUnknown {
			d = m.sharedDefinition(&v)
		}
		space, ok := m.spaceOn(ctx, v.Node, d)
		if !ok {
			return q, errcode.PeerFailed.New("the quota cannot be counted while the node "+v.Node+" does not answer", "try again later")
		}
		q.Used.VCPUs += d.VCPUs
		q.Used.Memory += memoryOf(&v)
		q.Used.Space += space
	}
	return q, nil
}

// spaceOn adds up the volumes of a VM. It asks the VM's node only for those in that node's own pools. It fails if d is nil.
func (m *Manager) spaceOn(ctx context.Context, node string, d *v1.Definition) (space uint64, ok bool) {
	if d == nil {
		return 0, false
	}
	for _, k := range d.Disks {
		switch {
		case k.Volume == "":
		case node == "" || node == m.Cluster.Self || m.Node.Pools.ClusterPool(k.Volume) != nil:
			space += m.Volumes.Size(k.Volume)
		default:
			size, ok := m.sizeOn(ctx, node, k.Volume)
			if !ok {
				return 0, false
			}
			space += size
		}
	}
	return space, true
}

// sizeOn returns the size of another node's volume, or 0 if that node has none of the name.
func (m *Manager) sizeOn(ctx context.Context, node, volume string) (size uint64, answered bool) {
	ctx, cancel := context.WithTimeout(ctx, peers.Timeout)
	defer cancel()
	v, err := m.Cluster.Peers.API(m.Cluster.SystemUser(), node).Volumes().Get(ctx, volume)
	refusal, refused := errors.AsType[*v1.Error](err)
	return v.Size, err == nil || refused && refusal.Status == http.StatusNotFound
}

// sharedDefinition returns the definition of a VM whose node does not answer. It returns nil if that is not known, or if
// the VM has a volume whose size only its node knows.
func (m *Manager) sharedDefinition(v *v1.VM) *v1.Definition {
	if v.ID == "" {
		return nil
	}
	found := m.Locator.Remote(vmid.ID(v.ID).Selector())
	if len(found) != 1 {
		return nil
	}
	d, err := m.Node.VMs.Validate(found[0].Name, []byte(found[0].Definition))
	if err != nil || m.Node.VMs.CheckPortable(d) != nil {
		return nil
	}
	return new(vms.Definition(d))
}

// memoryOf returns the memory that a VM counts for, including hot-added memory.
func memoryOf(v *v1.VM) uint64 {
	size := max(v.Definition.Memory, v.Latest().Memory, v.Load.Memory)
	if v.Load.Dynamic != nil {
		size = max(size, v.Load.Dynamic.Size)
	}
	return size
}

// admit fails if the additional resources exceed what is left of a quota.
func admit(q v1.QuotaUsage, more v1.Resources) error {
	var short []string
	check := func(what string, more, used, limit uint64, format func(uint64) string) {
		if left := limit - min(used, limit); more > left {
			short = append(short, fmt.Sprintf("%s: it needs %s, and %s of %s are left", what, format(more), format(left), format(limit)))
		}
	}
	check("vCPUs", uint64(more.VCPUs), uint64(q.Used.VCPUs), uint64(q.Quota.VCPUs), func(n uint64) string { return fmt.Sprint(n) })
	check("memory", more.Memory, q.Used.Memory, q.Quota.Memory, bundle.FormatSize)
	check("space", more.Space, q.Used.Space, q.Quota.Space, bundle.FormatSize)
	if len(short) > 0 {
		return errcode.Forbidden.New("that exceeds the quota; "+strings.Join(short, "; "), "delete a VM, or ask an administrator")
	}
	return nil
}

// CheckResize fails if growing a VM's memory to size would exceed the owner's quota. An owner without a quota is
// not limited, nor is a VM that the user merely operates.
func (m *Manager) CheckResize(ctx context.Context, u users.User, name string, size uint64) error {
	v, err := m.VMs.Find(name)
	if account := m.Users.Keys().User(u.Name); err != nil || account == nil || account.Quota == (v1.Quota{}) || size <= memoryOf(&v) {
		return nil
	}
	if owner, owns := m.asOwner(u); !owns || !owner.Sees(v.Latest().Tags) {
		return nil
	}
	q, err := m.Usage(ctx, u)
	if err != nil {
		return err
	}
	return admit(q, v1.Resources{Memory: size - memoryOf(&v)})
}

// CheckProvision calls define.Editor.CheckProvision. For an owner, it also enforces the owner's limits.
func (m *Manager) CheckProvision(ctx context.Context, u users.User, n v1.Provision) (v1.ProvisionPlan, error) {
	if !isOwner(u) {
		return m.Editor.CheckProvision(n)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.plan(ctx, u, &n)
}

// StartProvision calls define.Editor.StartProvision. For an owner, it first enforces the owner's limits.
func (m *Manager) StartProvision(ctx context.Context, u users.User, n v1.Provision) (*task.Task, error) {
	if !isOwner(u) {
		return m.Editor.StartProvision(u, n)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, err := m.plan(ctx, u, &n); err != nil {
		return nil, err
	}
	t, err := m.Editor.StartProvision(u, n)
	if err == nil {
		if m.creating == nil {
			m.creating = map[string]*task.Task{}
		}
		m.creating[u.Name] = t
	}
	return t, err
}

// plan checks an owner's request against the owner's limits, and fills in its tags and firewall groups. The caller
// holds m.mu.
func (m *Manager) plan(ctx context.Context, u users.User, n *v1.Provision) (plan v1.ProvisionPlan, err error) {
	if t := m.creating[u.Name]; t != nil && t.Status().State == v1.TaskRunning { // the quota does not count that VM yet
		return plan, errcode.Conflict.New("another VM of "+u.Name+" is being created", "wait for that task")
	}
	template, err := m.Editor.Original(n.From)
	if err != nil {
		return plan, err
	}
	if !template.Template {
		return plan, forbid("an owner creates VMs only from templates, and " + template.Name + " is none")
	}
	if err := restrict(u, n); err != nil {
		return plan, err
	}
	n.ShareReadOnly = true // a copy would outlive the VM, and no quota would count it
	if err := m.keepFirewall(u, n, template); err != nil {
		return plan, err
	}
	q, err := m.Usage(ctx, u)
	if err != nil {
		return plan, err
	}
	if q.Quota == (v1.Quota{}) {
		return plan, forbid(u.Name + " has no quota for new VMs")
	}
	if err := m.checkNetwork(q.Quota, n.Network); err != nil {
		return plan, err
	}
	if plan, err = m.Editor.CheckProvision(*n); err != nil {
		return plan, err
	}
	d, err := m.Node.VMs.Validate(n.Name, []byte(plan.Text))
	if err != nil {
		return plan, err
	}
	for _, nic := range d.NICs {
		if err := m.checkNetwork(q.Quota, nic.Network); err != nil {
			return v1.ProvisionPlan{}, err
		}
	}
	more, first := v1.Resources{VCPUs: d.VCPUs, Memory: d.Memory}, n.Disk
	for _, k := range template.Disks {
		if k.Volume != "" {
			more.Space, first = more.Space+max(m.Volumes.Size(k.Volume), first), 0
		}
	}
	return plan, admit(q, more)
}

func (m *Manager) checkNetwork(q v1.Quota, network string) error {
	b := m.Node.Config.Bundle()
	same := func(name string) bool { return b.PresentNetworkName(name) == b.PresentNetworkName(network) }
	if network == "" || network == v1.NoNetwork || slices.ContainsFunc(q.Networks.List(), same) {
		return nil
	}
	return errcode.Forbidden.New("the quota does not have the network "+network, "choose one of: "+strings.Join(append(q.Networks.List(), v1.NoNetwork), ", "))
}

// restrict rejects the tags and fields that an owner may not set. It uses a list of allowed fields, so a field
// added later is forbidden by default.
func restrict(u users.User, n *v1.Provision) error {
	if i := slices.IndexFunc(n.Tags, func(tag string) bool { return !slices.Contains(u.Tags, tag) }); i >= 0 {
		return fault.Field("tags", "found %s, expected some of the owner's: %s", n.Tags[i], strings.Join(u.Tags, ", "))
	}
	allowed := []string{"name", "from", "linked", "memory", "vcpus", "disk", "network", "address", "gateway", "dns", "user", "password", "ssh-keys", "tags", "notes", "protect", "start"}
	for field, value := range reflect.ValueOf(*n).Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if given := !value.IsZero() && (value.Kind() != reflect.Slice || value.Len() > 0); given && !slices.Contains(allowed, name) {
			return forbid("an owner cannot choose " + name)
		}
	}
	return nil
}
