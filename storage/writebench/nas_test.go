package writebench

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/nfs/lun"
	"ringo/storage/nfs/memserver"
	"ringo/storage/share"
	"ringo/testkit/tier"
)

const (
	nasRoundTrip  = 500 * time.Microsecond
	nasStableTime = 5 * time.Millisecond
)

// newNAS starts an NFS server with one LUN, and returns the function that connects to that.
func (s *site) newNAS() opener {
	nas := memserver.New(memserver.Options{Exports: []memserver.Export{{Path: "/vms"}}, RoundTrip: nasRoundTrip, StableTime: nasStableTime})
	s.Cleanup(nas.Close)
	config := lun.Config{Share: share.Config{Address: share.Address{Host: "nas", Path: "/vms"}, Dial: nas.Dial}, Number: 1}
	_, err := lun.Create(s.Context(), config, diskSize)
	require.NoError(s, err)
	return func(ctx context.Context, _ string, _ *catalog.LUN, _ int) (block.Registry, func() error, error) {
		r, err := lun.Open(ctx, config)
		if err != nil {
			return nil, nil, err
		}
		return r, r.Close, nil
	}
}

func TestPoolOnANAS(t *testing.T) {
	tier.Long(t)
	plain := func(s *site) block.Disk {
		r, free, err := s.newNAS()(s.Context(), "a", nil, 0)
		require.NoError(s, err)
		s.Cleanup(func() { require.NoError(s, free()) })
		require.NoError(s, r.Register(s.Context(), 1))
		return s.plainVolume(r)
	}
	compare(t, nasStableTime, plain, subject{"a NAS", func(s *site) block.Disk { return s.volume(s.startCluster(s.newNAS(), "nas/1")) }})
}
