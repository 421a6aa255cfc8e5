package server_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/errcode"
	"ringo/api/v1"
)

func (s *site) renameNetwork(from, to string) (v1.NetworkRenamed, error) {
	return s.As("ann").Node().RenameNetwork(s.t.Context(), from, to)
}

func (s *site) textOf(vm string) string {
	return fetch[v1.Settings](s.t, s.As("ann"), "/v1/vms/"+vm+"/text").Text
}

func TestRenameANetworkOfASingleNode(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s, ctx := &site{install(t).AddStateful("a"), t}, t.Context()
		require.NoError(t, s.As("ann").Volumes().Create(ctx, "main/data", mib))
		require.NoError(t, s.edit("vms:", "- {name: dmz}\nvms:"))
		quota := v1.Quota{VCPUs: 1, Memory: 1, Space: 1, Networks: "lan,dmz"}
		succeeds(t)(s.As("ann").Access().AddUser(ctx, v1.NewUser{Name: "dana", Role: v1.RoleOwn, Tags: "lab", Quota: quota}))
		s.runTask("/v1/vms/demo/snapshots", v1.NewSnapshot{Name: "before", DisksOnly: true})
		s.act("demo", v1.ActionStart)
		before := s.details("demo")

		for to, want := range map[string]string{"dmz": "has a network dmz already", "a b": "name: found", "none": "name: found", "lan": "already"} {
			_, err := s.renameNetwork("lan", to)
			require.ErrorContains(t, err, want)
		}
		_, err := s.renameNetwork("nosuch", "x")
		refused(t, http.StatusNotFound, err)
		for range 2 { // the second finds it done
			done, err := s.renameNetwork("lan", "office")
			require.NoError(t, err)
			require.Empty(t, done.Warnings)
		}

		after := s.details("demo")
		require.Equal(t, "office", after.Definition.NICs[0].Network)
		require.Nil(t, after.Next)
		require.Equal(t, before.Starts, after.Starts)
		require.False(t, s.logHas("has its new settings"), "the NIC was left alone")
		require.Contains(t, s.textOf("demo"), "network: office")
		require.Equal(t, v1.Names("dmz,office"), fetch[[]v1.User](t, s.As("ann"), "/v1/users")[1].Quota.Networks)
		_, err = s.renameNetwork("dmz", "lan")
		require.Equal(t, errcode.Exists, v1.CodeOf(err))
		require.ErrorContains(t, s.edit("{name: dmz}", "{name: lan}"), "is a former name of the network office")

		s.Boot(nil)
		s.runTask("/v1/vms/demo/snapshots/before/revert", nil)
		require.Equal(t, "office", s.details("demo").Definition.NICs[0].Network)
		time.Sleep(time.Minute)
		require.Contains(t, s.textOf("demo"), "network: office")
	})
}

func TestRenameANetworkOfACluster(t *testing.T) {
	for _, shared := range []bool{true, false} {
		t.Run(map[bool]string{true: "the cluster's", false: "each node's"}[shared], func(t *testing.T) {
			onFakeClock(t, func(t *testing.T) {
				all := threeMembers(t, install(t))
				a := all["a"]
				if shared {
					require.NoError(t, a.share("networks: [{name: lan}]"))
					time.Sleep(time.Second)
				}
				for _, name := range []string{"web", "off"} {
					require.NoError(t, a.do(http.MethodPost, "/v1/vms", v1.Definition{Name: name, Memory: 8 * mib, Kernel: "talk", NICs: []v1.DefinedNIC{{Network: "lan"}}}, nil))
					require.NoError(t, a.do(http.MethodPost, "/v1/vms/"+name+"/protect", v1.Protect{}, nil))
				}
				a.act("web", v1.ActionStart)
				eventually(t, "web runs", func() bool { return a.vm("web").State == v1.StateRunning })
				starts := a.details("web").Starts

				require.NoError(t, all["c"].edit("vms:", "- {name: taken}\nvms:"))
				_, err := a.renameNetwork("lan", "taken")
				require.ErrorContains(t, err, "node c")

				done, err := all["b"].renameNetwork("lan", "office")
				require.NoError(t, err)
				require.Equal(t, v1.NetworkRenamed{Cluster: shared}, done)
				time.Sleep(time.Second)
				for _, s := range all {
					require.Contains(t, s.mtus(), "office")
					require.Equal(t, "office", s.Node.Config.Bundle().VMs[0].NICs[0].Network)
				}
				for _, name := range []string{"web", "off"} {
					require.Contains(t, a.textOf(name), "network: office")
				}
				web := a.details("web")
				require.Nil(t, web.Next)
				require.Equal(t, starts, web.Starts)
				require.NoError(t, a.migrate("web", map[bool]string{true: "b", false: "a"}[a.vm("web").Node == "a"]))
			})
		})
	}
}
