package ringdisk

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/drivers/scsi/scsitest"
	"ringo/storage/block"
)

func TestHealth(t *testing.T) {
	inBubble(t, func(r *rig) {
		t, u := r.t, newUnit(1)
		r.boot(pathTo(1, u))
		d := <-r.found
		_, err := d.Health()
		require.ErrorIs(t, err, block.ErrUnsupported)
		u.With(func() { u.Logs = scsitest.HealthLogs(0x5d, 0, 7) })
		h, err := d.Health()
		require.NoError(t, err)
		require.Len(t, h.Attributes, 2)
		h.Attributes = nil
		require.Equal(t, block.Health{Failure: "a failure prediction threshold is exceeded (SCSI code 5D/00)", Wear: 7}, h)

		// The report of a lost write that LOG SENSE gets fails the next flush.
		require.NoError(t, <-write(d, 1))
		deferred := scsitest.Check(3, 0x0c, 0)
		deferred.Sense[0] = 0x71
		u.With(func() { u.Faults = []scsitest.Reply{deferred} })
		_, err = d.Health()
		require.ErrorIs(t, err, block.ErrMedium)
		require.EqualValues(t, 1, d.Counters().Errors)
		require.ErrorContains(t, flush(d), "lost writes")
	})
}
