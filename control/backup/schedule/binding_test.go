package schedule

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/backup"
)

func TestSkippedDisksFollowARenameAndSpareANamesake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := nightly("night", "s3")
		j.SkipDisks = []bundle.SkippedDisk{{VM: "db", Disk: 1}}
		s := newSite(t, map[string]string{"db": "a"}, j)
		s.identities = map[string]v1.VMIdentity{"db": {ID: "A"}}
		s.disks = []string{"main/system", "main/scratch"}
		a := s.start("a")
		s.after(time.Hour)
		s.with(func() {
			s.placed = map[string]string{"sql": "a"}
			s.identities = map[string]v1.VMIdentity{"sql": {ID: "A", FormerNames: []string{"db"}}}
		})
		require.Equal(t, []string{"02:00 a night/sql"}, s.after(2*time.Hour))
		require.Equal(t, []string{"main/scratch"}, s.skipped)

		s.with(func() {
			s.placed = map[string]string{"db": "a"}
			s.identities = map[string]v1.VMIdentity{"db": {ID: "B"}}
		})
		require.Equal(t, []string{"02:00 a night/db"}, s.after(24*time.Hour))
		require.Empty(t, s.skipped)

		s.with(func() { s.jobs = nil })
		s.after(time.Hour)
		require.Empty(t, a.Bindings())
	})
}

func TestNamesakesEachConvertTheirSharedRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := nightly("night", "s3")
		j.VMs = []string{"db"}
		s := newSite(t, map[string]string{backup.SettingsName: "a", "db": "a"}, j)
		a, _ := s.start("a"), s.start("b")
		s.after(3 * time.Hour)
		old, _ := a.records.get(subject{"night", "db"})
		s.with(func() {
			s.placed["sql"] = "b"
			claim := v1.VMClaim{Name: "db"}
			s.identities = map[string]v1.VMIdentity{"db": {ID: "A", Claim: claim}, "sql": {ID: "B", Claim: claim}}
		})
		require.Empty(t, s.after(time.Minute), "neither is due")
		require.Equal(t, []string{"db ok", "sql ok"}, a.states())
		s.after(time.Hour)
		all := a.records.all()
		require.Len(t, all, 2)
		for _, r := range all {
			require.Equal(t, old.Series, r.Series)
		}
		require.Empty(t, s.dropped)
		require.Empty(t, a.problems())
	})
}
