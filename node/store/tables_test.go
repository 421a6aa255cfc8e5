package store_test

import (
	"bytes"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
	"ringo/node/nodetest"
	"ringo/storage/block"
)

// meteredDisk counts the bytes that are written to it.
type meteredDisk struct {
	block.Disk
	written atomic.Uint64
}

func (d *meteredDisk) Submit(queue int, batch []*block.Request) {
	for _, r := range batch {
		if r.Op == block.Write {
			d.written.Add(r.Length)
		}
	}
	d.Disk.Submit(queue, batch)
}

func TestTablesAndSettingsDoNotRewriteEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := nodetest.NewDisk("kept")
		meter := &meteredDisk{Disk: disk.Disk}
		disk.Disk = meter
		r := nodetest.NewRack(t).WithKeys("../../api/keys/testdata/ringo-1.keys")
		config := "node: {state: sda}\nvms: [{name: demo, memory: 8M, kernel: talk, autostart: false}]\n" + strings.Repeat("# a long ringo.yaml\n", 2000)
		require.NoError(t, r.Boot(config, disk))
		k, err := keys.Parse(r.Config.Bundle().Keys())
		require.NoError(t, err)
		s := r.Config.Store()
		_, err = s.OpenTables(k)
		require.NoError(t, err)
		text := bytes.Repeat([]byte("t"), 600<<10)
		grow := func(times int) (average uint64) {
			before := meter.written.Load()
			for i := range times {
				text = fmt.Appendf(text, "%300d", i)
				s.SetTables(text)
				require.NoError(t, s.Flush())
			}
			return (meter.written.Load() - before) / uint64(times)
		}
		grow(2) // both slots
		require.Less(t, grow(100), uint64(12<<10))

		before := meter.written.Load()
		require.NoError(t, r.Editor.Define("web", []byte("name: web\nmemory: 8M\nkernel: talk\nautostart: false"), ""))
		require.Less(t, meter.written.Load()-before, uint64(200<<10))

		require.NoError(t, r.Boot(config, disk))
		got, err := r.Config.Store().OpenTables(k)
		require.NoError(t, err)
		require.True(t, bytes.Equal(text, got))
	})
}
