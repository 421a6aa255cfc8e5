package schedule

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/control/backup"
)

func TestAVMThatAJobNamesIsMissed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := nightly("night", "s3")
		j.VMs = []string{"db"}
		s := newSite(t, map[string]string{backup.SettingsName: "a", "db": "b"}, j)
		a, b := s.start("a"), s.start("b")
		s.after(3 * time.Hour)
		require.Empty(t, a.problems())
		s.with(func() {
			delete(s.placed, "db")
			s.placed["renamed"] = "b"
		})
		s.after(time.Hour)
		require.Equal(t, []string{"vm db job night warning"}, append(a.problems(), b.problems()...))
		s.with(func() { s.placed["db"] = "b" })
		s.after(time.Minute)
		require.Empty(t, a.problems())
	})
}

func TestAFailedPruneStaysAProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]string{"db": "a"}, nightly("night", "s3"))
		s.failing["prune db"] = errors.New("access denied")
		a, b := s.start("a"), s.start("b")
		s.after(3 * time.Hour)
		require.Equal(t, []string{"vm db job night warning"}, a.problems())
		s.with(func() {
			s.placed["db"] = "b"
			clear(s.failing)
		})
		s.after(time.Hour)
		require.Equal(t, []string{"vm db job night warning"}, b.problems(), "after a migration")
		s.after(24 * time.Hour)
		require.Empty(t, b.problems())
	})
}
