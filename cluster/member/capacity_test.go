package member_test

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/internal/release"
	"ringo/node/health"
	"ringo/node/store"
)

// onThree runs a test on three members, each with 56 MiB for HA VMs.
func onThree(t *testing.T, test func(t *testing.T, all []*machine)) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		all := []*machine{r.add("a"), r.add("b"), r.add("c")}
		require.NoError(t, all[0].Create("office"))
		time.Sleep(5 * time.Second)
		all[1].join(t, all[0])
		all[2].join(t, all[0])
		time.Sleep(5 * time.Second)
		defer func() {
			for _, m := range all {
				m.cut()
			}
		}()
		test(t, all)
	})
}

func sized(name string, mebibytes int) string {
	return fmt.Sprintf("name: %s\nmemory: %dM\nkernel: talk\n", name, mebibytes)
}

func lacksCapacity(all ...*machine) bool {
	return slices.ContainsFunc(all, func(m *machine) bool {
		return slices.ContainsFunc(m.Problems(), func(p health.Problem) bool { return p.Kind == health.Failover })
	})
}

func TestFailoverCapacity(t *testing.T) {
	onThree(t, func(t *testing.T, all []*machine) {
		a, ctx := all[0], t.Context()
		require.NoError(t, a.SetFailover(ctx, 1))
		for _, name := range []string{"x", "y", "z"} {
			require.NoError(t, a.Define(ctx, state.VM{Name: name, Definition: sized(name, 40)}))
		}
		require.NoError(t, a.SetPower(ctx, "x", true))
		require.NoError(t, a.SetPower(ctx, "y", true))
		time.Sleep(3 * time.Second)
		err := a.SetPower(ctx, "z", true)
		require.ErrorIs(t, err, member.ErrFailoverCapacity)
		require.ErrorContains(t, err, "after the loss of node a, the HA VM x would find no node: it needs 40 MiB, and the most that a node would have left is 16 MiB on b")
		require.False(t, a.Member.VM("z").On)
		require.False(t, lacksCapacity(all...))

		resize := func(mebibytes int) error {
			v := a.Member.VM("x")
			v.Definition = sized("x", mebibytes)
			return a.Define(ctx, *v)
		}
		require.ErrorIs(t, resize(58), member.ErrFailoverCapacity)
		require.NoError(t, resize(42))

		// A local VM takes the room on the spare node.
		c := all[2]
		require.NoError(t, c.Node.Editor.Define("local", []byte(sized("local", 32)), ""))
		local, err := c.Node.VMs.Find("local")
		require.NoError(t, err)
		require.ErrorIs(t, local.Start(), member.ErrFailoverCapacity)
		time.Sleep(10 * time.Second)
		require.True(t, lacksCapacity(all...))
		own, err := a.Node.VMs.Find("own-a")
		require.NoError(t, err)
		require.NoError(t, own.Start(), "its memory would not help")
		require.NoError(t, resize(40), "less is never refused")
		require.NoError(t, c.Node.Editor.Delete("local", "*"))
		time.Sleep(10 * time.Second)
		require.False(t, lacksCapacity(all...))

		// The room is there to be used.
		all[1].cut()
		time.Sleep(30 * time.Second)
		require.Same(t, c, owner(t, "y", a, c))
		require.True(t, lacksCapacity(a, c))
		all[1].boot()
		time.Sleep(30 * time.Second)
		require.False(t, lacksCapacity(all...))
		require.NoError(t, a.SetFailover(ctx, 0))
		require.NoError(t, a.SetPower(ctx, "z", true))
		require.Empty(t, a.LostCapacity())
	})
}

func TestConcurrentStartsDoNotShareTheRoom(t *testing.T) {
	onThree(t, func(t *testing.T, all []*machine) {
		require.NoError(t, all[0].SetFailover(t.Context(), 1))
		for _, m := range all {
			require.NoError(t, m.Define(t.Context(), state.VM{Name: m.name, Definition: sized(m.name, 40)}))
		}
		time.Sleep(time.Second)
		var starts sync.WaitGroup
		results := make([]error, len(all))
		for i, m := range all {
			starts.Go(func() { results[i] = m.SetPower(t.Context(), m.name, true) })
		}
		starts.Wait()
		require.ErrorIs(t, errors.Join(results...), member.ErrFailoverCapacity)
		require.Len(t, slices.DeleteFunc(results, func(err error) bool { return err == nil }), 1)
	})
}

func TestEarlierVersionKeepsNewKeysOff(t *testing.T) {
	onThree(t, func(t *testing.T, all []*machine) {
		a := all[0]
		member.ForgetFeatures(a.Member, "c")
		require.False(t, a.Allows(release.Level02))
		require.NoError(t, a.Node.Editor.Apply([]byte(a.config+"networks: [{name: lan}]\n"), store.Any))
		for key, value := range map[string]string{"trunk": "5", "extra-macs": "any", "promiscuous": "true", "disconnected": "false"} {
			text := sized("x", 8) + "nics: [{network: lan}, {network: lan, " + key + ": " + value + "}]\n"
			require.ErrorContains(t, a.CheckDefinition("x", []byte(text)), "does not know the key nics."+key)
			require.ErrorIs(t, a.Define(t.Context(), state.VM{Name: "x", Definition: text}), member.ErrEarlierVersion)
		}
		for _, err := range []error{
			a.CheckDefinition("x", []byte(sized("x", 8)+"agent: true\n")),
			a.Define(t.Context(), state.VM{Name: "x", Definition: sized("x", 128) + "memory-min: 64M\n"}),
			a.Define(t.Context(), state.VM{Name: "x", Definition: sized("x", 8) + "memory-max: 16M\n"}),
			a.Define(t.Context(), state.VM{Name: "x", Definition: sized("x", 8) + "tags: shop\n"}),
			a.Define(t.Context(), state.VM{Name: "x", Definition: sized("x", 8) + "notes: shop\n"}),
			a.Define(t.Context(), state.VM{Name: "x", Definition: sized("x", 8) + "cloud-init: {user: ann}\n"}),
			a.CheckDefinition("x", []byte(sized("x", 8)+"cloud-init: {user: ann}\n")),
			a.SetFailover(t.Context(), 1),
		} {
			require.ErrorIs(t, err, member.ErrEarlierVersion)
			require.ErrorContains(t, err, "runs on c")
		}
		require.NoError(t, a.SetFailover(t.Context(), 0))
		require.NoError(t, a.Define(t.Context(), state.VM{Name: "x", Definition: sized("x", 8)}))
	})
}
