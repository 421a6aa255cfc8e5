package server_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/hv"
	"ringo/node/vm"
)

// evictingSite runs the dynamic VM web on a node that evicts pages at random.
type evictingSite struct {
	*site
	vm   *vm.VM
	swap *servertest.Swap
}

func newEvictingSite(t *testing.T, i *servertest.Installation) *evictingSite {
	s := &evictingSite{swap: i.WithSwap(240*mib, 514*mib, true)}
	s.site = &site{i.AddMember("a"), t}
	require.NoError(t, s.do(http.MethodPost, "/v1/vms", v1.Definition{Name: "web", Memory: 128 * mib, MemoryMin: 64 * mib, Kernel: "talk"}, nil))
	s.act("web", v1.ActionStart)
	s.vm = s.FindVM("web")
	time.Sleep(time.Second)
	return s
}

// stall has the guest write 4 MiB, and stalls swap once most of that is in it.
func (s *evictingSite) stall(t *testing.T) (release func()) {
	from := s.vm.Terminal().End()
	s.vm.Terminal().Type([]byte("W"))
	eventually(t, "the guest has written", func() bool {
		p := make([]byte, 64)
		n, _ := s.vm.Terminal().Read(p, from)
		return strings.Contains(string(p[:n]), "w")
	})
	eventually(t, "its pages are in swap", func() bool { return s.vm.Machine().Memory().Swapped >= 3*mib })
	return s.swap.Hold()
}

func TestStalledSwapKeepsNoVMPausedForASnapshot(t *testing.T) {
	for name, want := range map[string]error{"canceled": context.Canceled, "left alone": hv.ErrSwapStalled} {
		t.Run(name, func(t *testing.T) {
			onFakeClock(t, func(t *testing.T) {
				s := newEvictingSite(t, install(t))
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				var release func()
				err := s.Control.Snapshots.Take(ctx, "web", v1.NewSnapshot{Name: "before"}, func(uint64) {
					release = s.stall(t)
					if want == context.Canceled {
						time.AfterFunc(5*time.Second, cancel)
					}
				})
				defer release()
				require.ErrorIs(t, err, want)
				require.Equal(t, hv.StateRunning, s.vm.Machine().State())
			})
		})
	}
}

func TestMigrationIsCanceledWhileSwapStalls(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i := install(t)
		s := newEvictingSite(t, i)
		i.WithSwap(240*mib, 514*mib, false)
		other := i.AddMember("b")
		defer time.Sleep(time.Second)
		defer s.stall(t)()

		var task v1.Task
		require.NoError(t, s.do(http.MethodPost, "/v1/vms/web/move", v1.Move{To: other.Address}, &task))
		time.Sleep(5 * time.Second)
		require.NoError(t, s.As("ann").Tasks().Cancel(t.Context(), task.ID))
		time.Sleep(time.Second)
		require.NoError(t, s.Control.Snapshots.Take(t.Context(), "web", v1.NewSnapshot{Name: "disks", DisksOnly: true}, nil))
	})
}
