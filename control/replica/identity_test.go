package replica_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/internal/release"
)

func (s *side) rename(from, to string) {
	s.t.Helper()
	s.must(s.finish(s.c.VMs().Rename(s.t.Context(), from, client.Any, to)))
}

func (s *side) idOf(name string) string {
	s.t.Helper()
	v, err := s.c.VMs().Get(s.t.Context(), name)
	require.NoError(s.t, err)
	require.NotEmpty(s.t, v.ID)
	return v.ID
}

func (s *side) defineVM(name, more string) {
	s.t.Helper()
	_, err := s.c.VMs().Define(s.t.Context(), v1.NewDefinition{Text: "{name: " + name + ", memory: 8M, kernel: talk, " + more + "}"})
	require.NoError(s.t, err)
}

func TestAReplicaFollowsARenameAndIsPromotedWithTheID(t *testing.T) {
	twoSides(t, false, func(t *testing.T, source, standby *side) {
		standby.add()
		source.write(0, 0, page)
		source.rename("db", "sql")
		source.defineVM("db", "")
		require.Empty(t, standby.sync())
		r := standby.list()[0]
		require.Equal(t, []any{"sql", source.idOf("sql"), 0}, []any{r.Settings.VM, r.VMID, r.FullCopies})
		require.True(t, source.state("sql").equal(standby.replicated()))
		standby.set(func(x *v1.ReplicaSettings) { x.VM = "sql" })

		standby.must(standby.finish(standby.c.Replicas().Test(t.Context(), "db", v1.TestReplica{})))
		require.NotEqual(t, r.VMID, standby.idOf("db-test"))
		require.NoError(t, standby.c.Replicas().EndTest(t.Context(), "db"))
		standby.must(standby.promote(v1.PromoteReplica{Unplanned: true, Force: true}))
		require.Equal(t, r.VMID, standby.idOf("db"))
	})
}

func TestAReplicaWithoutTheIDCanBeToldOfARename(t *testing.T) {
	twoSidesOf(t, newSideAtLevel04, func(t *testing.T, source, standby *side) {
		standby.add()
		require.Empty(t, standby.list()[0].VMID)
		_, err := source.c.Cluster().Finalize(t.Context(), v1.Finalize{})
		require.NoError(t, err)
		source.rename("db", "sql")
		source.defineVM("stranger", "")

		x := standby.settings()
		x.VM = "stranger"
		_, err = standby.c.Replicas().Set(t.Context(), "db", x)
		require.ErrorContains(t, err, "is of the VM db")
		standby.set(func(x *v1.ReplicaSettings) { x.VM = "sql" })
		require.Empty(t, standby.sync())
		r := standby.list()[0]
		require.Equal(t, []any{source.idOf("sql"), 0}, []any{r.VMID, r.FullCopies})
	})
}

func newSideAtLevel04(t *testing.T) *side {
	s := newSide(t, false)
	require.NoError(t, s.nodes[0].Node.Config.Store().SetLevel(release.Level04))
	return s
}

// A VM without volumes leaves no snapshot by which the replica would notice.
func TestAReplicaDoesNotPassToANamesake(t *testing.T) {
	for name, newSide := range map[string]func(*testing.T) *side{
		"with the ID":    func(t *testing.T) *side { return newSide(t, false) },
		"without the ID": newSideAtLevel04,
	} {
		t.Run(name, func(t *testing.T) {
			twoSidesOf(t, newSide, func(t *testing.T, source, standby *side) {
				const uuid = "uuid: 11111111-2222-4333-8444-555555555555"
				source.defineVM("dns", uuid)
				standby.set(func(x *v1.ReplicaSettings) { x.VM = "dns" })
				standby.sync()
				_, err := source.c.Cluster().Finalize(t.Context(), v1.Finalize{})
				require.NoError(t, err)
				_, err = source.c.VMs().DeleteWithDisks(t.Context(), "dns", client.Any, v1.DeleteWithDisks{})
				require.NoError(t, err)
				source.defineVM("dns", uuid)
				_, err = standby.trySync()
				require.ErrorContains(t, err, "is another VM")
				standby.resync()
				require.Equal(t, source.idOf("dns"), standby.list()[0].VMID)
			})
		})
	}
}
