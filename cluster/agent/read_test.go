package agent

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/agent/journal"
	"ringo/cluster/agent/link/linktest"
	"ringo/cluster/core"
	"ringo/cluster/core/state"
	"ringo/storage/ram"
)

func TestReadAndAwait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &rack{t: t, keys: linktest.New(t)}
		disk := func() *journal.Journal {
			j, err := journal.Create(ram.NewBytes(make([]byte, 1<<20), false))
			require.NoError(t, err)
			return j
		}
		first := disk()
		require.NoError(t, first.Append(core.Create(state.Member{Name: "a"}).Write()))
		a := r.add("a", first)
		b := r.add("b", disk())
		defer func() {
			for _, m := range r.machines {
				m.Agent.Close()
				m.links.Close()
			}
		}()
		_, err := Read(b.Agent, View.Names)
		require.ErrorIs(t, err, ErrNoState, "it has not been admitted")

		require.NoError(t, a.Await(t.Context(), func(v View) bool { return v.Leased }))
		require.NoError(t, a.Propose(t.Context(), state.Change{AddMember: &state.Member{Name: "b"}}))
		require.NoError(t, b.Await(t.Context(), func(v View) bool { return v.Leased }))
		names, err := Read(b.Agent, View.Names)
		require.NoError(t, err)
		require.Equal(t, []string{"a", "b"}, names)

		time.Sleep(10 * time.Second)
		idle, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		tests := 0
		err = b.Await(idle, func(View) bool {
			tests++
			return false
		})
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, 1, tests, "an idle cluster wakes nobody")

		time.AfterFunc(time.Second, b.Agent.Close)
		require.ErrorIs(t, b.Await(t.Context(), func(View) bool { return false }), ErrStopped)
	})
}
