package hostdisk

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node/health"
	"ringo/storage/block"
	"ringo/storage/ram"
)

// smartDisk answers Health with what the test sends it.
type smartDisk struct {
	block.Disk
	answers chan any
}

func (d *smartDisk) Health() (block.Health, error) {
	a := <-d.answers
	h, _ := a.(block.Health)
	err, _ := a.(error)
	return h, err
}

func TestMonitor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := func() *smartDisk { return &smartDisk{ram.NewBytes(make([]byte, 512), false), make(chan any)} }
		hung, d := disk(), disk()
		defer close(hung.answers)
		defer close(d.answers)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		m := &Monitor{Disks: New([]Disk{{Name: "sda", Disk: hung}, {Name: "sdb", PCI: "slot", Disk: d}}, nil), Infof: t.Logf, Warnf: t.Logf}
		go m.Run(ctx)
		after := func(answer any, severity health.Severity, text string) {
			t.Helper()
			d.answers <- answer
			synctest.Wait()
			all := m.Problems()
			if text == "" {
				require.Empty(t, all)
				return
			}
			require.Len(t, all, 1)
			require.Equal(t, health.Problem{Kind: health.DiskHealth, Object: "disk sdb", Severity: severity, Text: all[0].Text}, all[0])
			require.Contains(t, all[0].Text, text)
		}
		after(block.Health{Wear: 89, MediaErrors: 3}, "", "") // errors from before the start
		after(block.Health{MediaErrors: 4}, health.Warning, "has risen to 4")
		time.Sleep(mediaErrorTime)
		after(block.Health{MediaErrors: 4}, "", "")
		after(block.Health{Wear: 90, Unreadable: 2}, health.Warning, "2 of its sectors cannot be read; 90 %")
		after(block.Health{Failure: "it fails"}, health.Critical, "it fails")

		after(block.ErrMedium, health.Critical, "it fails") // a disk that stops answering has not recovered
		start := time.Now()
		after(block.ErrMedium, health.Critical, "it fails")
		require.Equal(t, 4*healthInterval, time.Since(start))
		require.NoError(t, m.Disks.RemoveBehind("slot"))
		require.Empty(t, m.Problems())
	})
}
