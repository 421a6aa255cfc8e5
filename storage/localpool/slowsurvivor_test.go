package localpool

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/pool"
)

// bootWithSlowFirstDisk restarts the server, and writes until the pool has noticed that its first disk is slow.
func (s *server) bootWithSlowFirstDisk() {
	s.t.Helper()
	s.create("busy", mib, 1)
	s.shutDown()
	s.disks[0].Delay = 300 * time.Millisecond
	s.boot(0, 1)
	slow := s.disks[0].header().LUN
	d := s.openForVM("busy")
	s.await(func() bool {
		for range 10 {
			require.NoError(s.t, writeStripe(d, 0, 1))
		}
		return s.pool.Manager.Route(slow).Latency.Slow
	})
	require.NoError(s.t, d.Close())
}

// readAsGuest reads a block. Like a VM's disk it repeats a request that the host has aborted, but only for five minutes.
func readAsGuest(d block.Disk, data []byte) (err error) {
	for end := time.Now().Add(5 * time.Minute); time.Now().Before(end); time.Sleep(time.Second) {
		if err = block.ReadAt(d, data, 0); !errors.Is(err, block.ErrAborted) {
			break
		}
	}
	return err
}

// The first read of a segment of checksums leaves out the slow disks. It has to turn to them when the others fail.
func TestSlowDiskServesReadsWhenTheQuickOneFails(t *testing.T) {
	for name, prepare := range map[string]func(*server){
		"volume": func(s *server) {
			s.create("web", mib, 7)
		},
		"linked clone": func(s *server) {
			s.create("template", mib, 7)
			require.NoError(s.t, s.volumes().Seal("template"))
			require.NoError(s.t, s.volumes().Copy("template", "web", pool.CopyOptions{}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			onServer(t, 2, 2, 2, func(s *server) {
				prepare(s)
				s.bootWithSlowFirstDisk()
				d := s.openForVM("web")
				defer d.Close()

				s.disks[1].Fail(block.ErrGone)
				began := time.Now()
				data := make([]byte, 4096)
				err := readAsGuest(d, data)
				require.NoError(s.t, err, "after %v", time.Since(began))
				require.Equal(s.t, len(data), bytes.Count(data, []byte{7}))
				require.Less(s.t, time.Since(began), 15*time.Second)
			})
		})
	}
}
