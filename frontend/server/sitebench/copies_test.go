package sitebench

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/internal/vmid"
	"ringo/storage/catalog"
)

// elsewhere owns the copied records. It is no member, so nobody asks it, and its VMs never fail over.
const elsewhere = "elsewhere"

// copyRecords adds copies of the first VM and its volumes to the state of each node, until the cluster has so many VMs.
// It bypasses the log, so no change may be under way.
func (s *site) copyRecords(vms int) {
	for _, n := range s.rack.Nodes {
		failed, err := member.Read(n.Member(), func(v agent.View) error { return addCopies(v.State, s.vms[0], vms) })
		require.NoError(s.t, err)
		require.NoError(s.t, failed)
	}
	// Whatever the nodes derive from the state is renewed by a real change.
	s.edit(s.admins[0], s.vms[0])
	require.NoError(s.t, s.admins[0].Volumes().Create(s.t.Context(), fmt.Sprint("tank/after-", vms), 1<<20))
	time.Sleep(2 * time.Minute)
}

// edit changes a VM's notes.
func (s *site) edit(c *client.Client, vm string) {
	p := v1.VMPatch{Edits: []v1.Edit{{Op: "set", Key: "notes", Value: time.Now().Format(time.RFC3339Nano)}}}
	_, err := c.VMs().Patch(s.t.Context(), vm, client.Any, p)
	require.NoError(s.t, err)
}

func addCopies(s *state.State, name string, vms int) error {
	model := s.Named(name)
	var volumes []*catalog.Volume
	for _, v := range s.Storage.VolumesOf("tank") {
		if strings.HasPrefix(v.Name, name) {
			volumes = append(volumes, v)
		}
	}
	for i := len(s.VMs); i < vms; i++ {
		vm := *model
		vm.Name, vm.Owner = fmt.Sprintf("app-copied-%04d", i), elsewhere
		vm.Identity = vmid.Derive("copies", vm.Name).Identity()
		vm.FixedKey = string(vm.Identity.ID())
		vm.Volumes, vm.Definition = []string{"tank/" + vm.Name}, strings.ReplaceAll(vm.Definition, name, vm.Name)
		s.VMs[vm.FixedKey] = &vm
		for k, original := range volumes {
			v := *original
			v.ID, v.Name = catalog.ID(1<<62+i<<8+k), strings.Replace(v.Name, name, vm.Name, 1)
			// Without an owner, a node would write the new name into the headers of the original.
			v.Owner, v.Holder = elsewhere, catalog.VMHolder(catalog.HAVM, vm.FixedKey, vm.Name)
			v.Embedded = slices.Clone(v.Embedded)
			for e := range v.Embedded {
				v.Embedded[e].Name = strings.Replace(v.Embedded[e].Name, name, vm.Name, 1)
			}
			s.Storage.Volumes[v.ID] = &v
		}
	}
	indexed, err := state.Decode(s.Encode())
	if err == nil {
		*s = *indexed
	}
	return err
}
