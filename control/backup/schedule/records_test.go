package schedule

import (
	"fmt"
	"math"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/control/replicated"
)

// otherDisk is node.state of a node without VMs.
type otherDisk struct{ text []byte }

func (d *otherDisk) SetTables(text []byte) { d.text = text }
func (*otherDisk) Flush() error            { return nil }
func (*otherDisk) Capacity() uint64        { return math.MaxUint64 }

func TestOtherNodesStoreTheSeriesButNoBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]string{"db": "a"}, nightly("night", "s3"))
		disk := new(otherDisk)
		other, err := replicated.Open(replicated.Config{Node: "b", Storage: disk}, nil)
		require.NoError(t, err)
		spread := func() {
			other.Receive(replicated.Exchange{Entries: s.tables.Receive(replicated.Exchange{WantAll: true}).Entries})
		}
		a := s.start("a")
		s.after(time.Hour)
		spread()
		before := disk.text
		require.Len(t, s.after(48*time.Hour), 2)
		spread()
		require.Equal(t, before, disk.text)
		old, _ := a.records.get(subject{"night", "db"})
		known, _ := newRecords(other.Table("backup")).get(subject{"night", "db"})
		require.Equal(t, old, known)

		// The power fails, and only the other node comes back.
		a.stop()
		s.tables, err = replicated.Open(replicated.Config{Node: "b", Storage: s, Members: func() []string { return nil }}, disk.text)
		require.NoError(t, err)
		s.with(func() { s.placed["db"] = "b" })
		b := s.start("b")
		s.after(tick)
		require.Equal(t, []string{"vm db job night critical"}, b.problems())
		require.Len(t, s.after(10*time.Minute), 1)
		adopted, _ := b.records.get(subject{"night", "db"})
		require.Equal(t, old.Series, adopted.Series)
		require.Empty(t, b.problems())
	})
}

func TestIdleWorkDoesNotGrowWithOtherNodesRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]string{"db": "a"}, nightly("night", "s3"))
		const others = 3000
		for i := range others {
			require.NoError(t, s.tables.Table("backup").SetLater(fmt.Sprint("night/vm", i), []byte(`{"n":"b","t":"s3","s":946684800}`)))
		}
		a := s.start("a")
		s.after(time.Minute)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		s.after(time.Minute)
		require.Len(t, a.OwnStatus(), 1)
		require.Len(t, a.StatusOf(&v1.VM{Name: "vm7"}), 1)
		runtime.ReadMemStats(&after)
		require.Less(t, after.Mallocs-before.Mallocs, uint64(others))
		require.Len(t, a.Status(), others+1)
	})
}
