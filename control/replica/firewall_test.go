package replica_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/config/settings"
)

func TestAReplicaKeepsItsFirewallOrWarns(t *testing.T) {
	twoSides(t, false, func(t *testing.T, source, standby *side) {
		ctx := t.Context()
		for s, names := range map[*side][]string{source: {"both", "only"}, standby: {"both"}} {
			for _, name := range names {
				_, err := s.c.Firewall().CreateGroup(ctx, v1.FirewallGroup{Name: name, Tags: []string{"db"}})
				require.NoError(t, err)
			}
		}
		_, err := source.c.VMs().Patch(ctx, "db", client.Any, v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditSet, Key: "tags", Value: "db"}, {Op: v1.EditSet, Key: "nics[0].vlan", Value: "7"}}})
		require.NoError(t, err)
		require.NoError(t, standby.nodes[0].Node.Editor.Change(func(t *settings.Tree) error {
			return errors.Join(t.Put("networks", "wire", []byte("{name: wire}")), t.Put("networks", "lan", []byte("{name: lan, on: wire, vlan: 40}")))
		}))
		standby.set()
		const lost = `it loses its firewall group "only"`
		require.Contains(t, standby.sync(), lost)

		standby.must(standby.finish(standby.c.Replicas().Test(ctx, "db", v1.TestReplica{Network: "wire"})))
		d := standby.nodes[0].FindVM("db-test").Latest()
		require.Equal(t, []any{0, []string{"both"}, 7}, []any{len(d.Tags), d.NICs[0].Firewall, d.NICs[0].VLAN})

		require.NoError(t, standby.c.Replicas().EndTest(ctx, "db"))
		source.act(v1.ActionStop)
		notes := standby.must(standby.promote(v1.PromoteReplica{Unplanned: true}))
		require.Contains(t, notes, lost)
		require.Contains(t, notes, "NIC 0 is in VLAN 40 of the network lan")
		require.NotContains(t, notes, "both")
	})
}
