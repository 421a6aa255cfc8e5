package member_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/internal/release"
)

// A member of an earlier version would refuse these settings and all later ones.
func TestEarlierVersionGetsNoUnknownKey(t *testing.T) {
	onThree(t, func(t *testing.T, all []*machine) {
		a := all[0]
		require.NoError(t, a.View(func(v agent.View) { v.Members["c"].Features = state.FeaturesOf(release.Level02) }))
		const iSCSI = "san: [{name: array, portals: [10.0.0.9], target: iqn.2026-01.org.example:disks"
		for key, text := range map[string]string{
			"wwpns":    "san: [{name: array, wwpns: [5006016000000000]}]",
			"sessions": iSCSI + ", sessions: 1}]",
			"logins":   "logins: [{name: sso, oidc: https://id, client: ringo, groups: []}]",
		} {
			err := a.SetSettings(t.Context(), "", text)
			require.ErrorIs(t, err, member.ErrEarlierVersion, key)
			require.ErrorContains(t, err, key)
		}
		require.NoError(t, a.SetSettings(t.Context(), "", iSCSI+"}]"))
	})
}

func TestRelease03GetsNoTemplateOfAnEvent(t *testing.T) {
	onThree(t, func(t *testing.T, all []*machine) {
		a := all[0]
		require.NoError(t, a.View(func(v agent.View) {
			v.Members["c"].Features = slices.Concat(state.FeaturesOf(release.Level02), state.FeaturesOf(release.Level03))
		}))
		const receiver = `alerts: [{name: ops, webhook: "https://pager", template: '{"key": `
		require.ErrorIs(t, a.SetSettings(t.Context(), "", receiver+`"{{id}}"}'}]`), member.ErrEarlierVersion)
		require.NoError(t, a.SetSettings(t.Context(), "", receiver+`"{{text}}"}'}]`))
	})
}

func TestRelease03GetsNoNewKey(t *testing.T) {
	onThree(t, func(t *testing.T, all []*machine) {
		a := all[0]
		require.NoError(t, a.View(func(v agent.View) {
			v.Members["c"].Features = slices.Concat(state.FeaturesOf(release.Level02), state.FeaturesOf(release.Level03))
		}))
		const job = "backup-jobs: [{name: night, target: nas, at: '02:00', "
		for _, key := range []string{"verify-within: 7d", "test-every: 7d", "skip-disks: [db:1, db:main/scratch]", "skip-disks: db:sdb"} {
			require.ErrorIs(t, a.SetSettings(t.Context(), "", job+key+"}]"), member.ErrEarlierVersion, key)
		}
		require.NoError(t, a.SetSettings(t.Context(), "", job+"skip-disks: [db:1, web:12]}]"))
		require.ErrorIs(t, a.SetSettings(t.Context(), "", "logins: [{name: sso, parameters: [prompt=consent]}]"), member.ErrEarlierVersion)
	})
}

func TestAMemberOfRelease04HoldsUpTheFinalization(t *testing.T) {
	onThree(t, func(t *testing.T, all []*machine) {
		a := all[0]
		require.NoError(t, a.View(func(v agent.View) {
			v.Members["c"].Features = slices.DeleteFunc(state.Features(), func(feature string) bool {
				return state.LevelOf(feature) > release.Level04
			})
		}))
		err := a.Finalize(t.Context())
		require.ErrorIs(t, err, member.ErrEarlierVersion)
		require.ErrorContains(t, err, "runs on c")
	})
}
