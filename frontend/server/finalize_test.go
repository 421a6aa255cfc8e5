package server_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/internal/release"
	"ringo/node/nodetest"
)

func TestFinalizeANodeWithoutACluster(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("alone"), t}
		c, ctx := s.As("ann"), t.Context()
		canGoBack := func() bool {
			n, err := c.Node().Get(ctx)
			require.NoError(t, err)
			return n.CanGoBack
		}
		require.False(t, canGoBack(), "a new installation")
		require.NoError(t, s.Node.Config.Store().SetLevel(release.Level02))
		receiver := v1.Receiver{Webhook: "https://chat.example.com/hook"}
		_, err := c.Alerts().SetReceiver(ctx, "chat", receiver)
		e := refused(t, http.StatusConflict, err)
		require.Contains(t, e.Found, "the key alerts is new in release 0.3")
		require.Contains(t, e.Do, "ringoctl cluster finalize")

		plan, err := c.Cluster().Finalize(ctx, v1.Finalize{DryRun: true})
		require.NoError(t, err)
		require.Contains(t, plan.Effects, "no node can go back to release 0.2")
		require.True(t, canGoBack())
		_, err = c.Cluster().Finalize(ctx, v1.Finalize{})
		require.NoError(t, err)
		require.False(t, canGoBack())
		_, err = c.Alerts().SetReceiver(ctx, "chat", receiver)
		require.NoError(t, err)
	})
}

func TestAClusterThatIsNotFinalSaysHowToUseANewKey(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i := install(t)
		a := i.NewRack().AddCluster(i, "a", "b")[0]
		require.NoError(t, a.Node.Config.Store().SetLevel(release.Level02)) // until its next review
		_, err := a.As("ann").Alerts().SetReceiver(t.Context(), "chat", v1.Receiver{Webhook: "https://chat.example.com/hook"})
		e := new(v1.Error)
		require.ErrorAs(t, err, &e)
		require.Equal(t, errcode.EarlierVersion, e.Code)
		require.Contains(t, e.Do, "ringoctl cluster finalize")
	})
}

func TestANodeWithLaterKeysJoinsOnlyAfterTheFinalization(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i, ctx := install(t), t.Context()
		a := i.AddMember("a")
		require.NoError(t, a.Node.Config.Store().SetLevel(release.Level02))
		require.NoError(t, a.As("ann").Cluster().Create(ctx, "office"))
		i.More = "  - {name: later, memory: 8M, kernel: talk, ignore-msrs: true, machine: ringo-4}\n"
		b := i.AddMember("b").As("ann").Cluster()
		e := new(v1.Error)
		require.ErrorAs(t, b.Join(ctx, a.Address), &e)
		require.Equal(t, errcode.EarlierVersion, e.Code)
		require.Contains(t, e.Found, "the key ignore-msrs, the machine ringo-4")
		require.Contains(t, e.Do, "ringoctl cluster finalize")
		require.Len(t, a.Cluster(t).Members, 1)

		time.Sleep(5 * time.Second)
		_, err := a.As("ann").Cluster().Finalize(ctx, v1.Finalize{})
		require.NoError(t, err)
		require.NoError(t, b.Join(ctx, a.Address))
	})
}

// Release 0.3 knows all keys of this network, and still refuses it.
func TestANodeWithAVLANNetworkJoinsOnlyAfterTheFinalization(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i, ctx := install(t), t.Context()
		a, b := i.AddMember("a"), i.AddMember("b")
		require.NoError(t, a.Node.Config.Store().SetLevel(release.Level03))
		require.NoError(t, a.As("ann").Cluster().Create(ctx, "office"))
		require.NoError(t, nodetest.Replace(t, b.Node, "{name: lan}", "{name: lan, uplinks: [eth0], vlan: 4}"))
		require.ErrorContains(t, b.As("ann").Cluster().Join(ctx, a.Address), "a vlan without addresses in the network lan")

		time.Sleep(5 * time.Second)
		_, err := a.As("ann").Cluster().Finalize(ctx, v1.Finalize{})
		require.NoError(t, err)
		require.NoError(t, b.As("ann").Cluster().Join(ctx, a.Address))
	})
}
