package replica_test

import (
	"fmt"
	"io"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/testkit/tier"
)

// addOf adds a replica of a VM of the source.
func (s *side) addOf(name, vm string, rate uint64) {
	x := s.settings()
	x.VM, x.Every, x.Rate = vm, 60, rate
	_, err := s.c.Replicas().Set(s.t.Context(), name, x)
	require.NoError(s.t, err)
}

func (s *side) defineDiskless() {
	_, err := s.c.VMs().Define(s.t.Context(), v1.NewDefinition{Text: "name: diskless\nmemory: 8M\nkernel: talk\nautostart: false\n"})
	require.NoError(s.t, err)
}

func TestShortSyncsFollowEachOther(t *testing.T) {
	tier.Long(t)
	twoSides(t, false, func(t *testing.T, source, standby *side) {
		source.defineDiskless()
		for i := range 13 {
			name := fmt.Sprint("r", i)
			standby.addOf(name, "diskless", 0)
			standby.must(standby.finish(standby.c.Replicas().Sync(t.Context(), name)))
		}
		time.Sleep(68 * time.Second) // all were due at once
		for _, r := range standby.list() {
			require.Less(t, *r.Age, 30.0, r.Name)
		}
	})
}

func TestFirstSyncsLeaveRoomForTheOthers(t *testing.T) {
	twoSides(t, false, func(t *testing.T, source, standby *side) {
		source.defineDiskless()
		standby.addOf("a", "diskless", 0)
		time.Sleep(56 * time.Second)
		for i := range 4 {
			standby.addOf(fmt.Sprint("new", i), "db", 64<<10) // each takes 13 s
		}
		time.Sleep(15 * time.Second)
		require.Nil(t, standby.list()[1].Age)
		require.Less(t, *standby.list()[0].Age, 15.0)
	})
}

// Three bytes of JSON can stand for a structure of hundreds.
func TestAnswersWithManyValuesCostLittleMemory(t *testing.T) {
	twoSides(t, false, func(t *testing.T, source, standby *side) {
		answer := `{"definition": {"disks": [` + strings.Repeat("{},", 300_000) + `{}]}}`
		source.mock(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			if strings.HasSuffix(r.URL.Path, "/exports") {
				_, _ = io.WriteString(w, answer)
			} else {
				_, _ = io.WriteString(w, "{}")
			}
		})
		standby.addOf("db", "db", 0)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := standby.trySync()
		runtime.ReadMemStats(&after)
		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(16<<20))
		require.ErrorContains(t, err, "cannot be read")
	})
}

// Syncs that were asked for while the source was slow must not delay a promotion.
func TestPromotionDoesNotWaitForQueuedSyncs(t *testing.T) {
	requests := func(queued int) (n int64) {
		twoSides(t, false, func(t *testing.T, source, standby *side) {
			standby.add()
			standby.set(slowly)
			source.write(0, 0, 768<<10)
			for range 1 + queued {
				_, err := standby.c.Replicas().Sync(t.Context(), "db")
				require.NoError(t, err)
			}
			time.Sleep(2 * time.Second)
			before := standby.disk.requests.Load()
			standby.must(standby.promote(v1.PromoteReplica{Unplanned: true, Force: true}))
			n = standby.disk.requests.Load() - before
		})
		return n
	}
	require.Less(t, requests(10), requests(0)+20, "each sync that locks the replica costs about four requests to the disk")
}
