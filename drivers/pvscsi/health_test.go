package pvscsi

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/drivers/scsi"
	"ringo/drivers/scsi/scsitest"
	"ringo/storage/block"
)

func TestHealth(t *testing.T) {
	oneDisk(t, func(_ *model, d *scsi.Disk, u *scsitest.Unit) {
		_, err := d.Health()
		require.ErrorIs(t, err, block.ErrUnsupported)

		u.With(func() {
			u.Logs, u.Faults = scsitest.HealthLogs(0x5d, 0x10, 42), []scsitest.Reply{scsitest.Check(6, 0x29, 0)}
		})
		h, err := d.Health()
		require.NoError(t, err)
		require.Equal(t, block.Health{Failure: "a failure prediction threshold is exceeded (SCSI code 5D/10)", Wear: 42, Attributes: []block.Attribute{
			{Name: "temperature-celsius", Value: 35}, {Name: "wear-percent", Value: 42},
		}}, h)
		roundTrip(t, d, u, 1, 4096)

		u.With(func() {
			u.Logs = scsitest.HealthLogs(0x0b, 1, 0)
			u.Logs[0] = []byte{0, 3, 0x15, 0x2f}
			u.Logs[3] = []byte{0, 5, 2, 1, 9, 0, 6, 2, 2, 1, 2}
			u.Logs[0x15] = []byte{0, 0, 3, 12, 0, 0, 0x17, 0x70, 15: 1}
		})
		h, err = d.Health()
		require.NoError(t, err)
		require.Equal(t, block.Health{Temperature: true, MediaErrors: 258, Attributes: []block.Attribute{
			{Name: "temperature-celsius", Value: 35}, {Name: "power-on-hours", Value: 100}, {Name: "uncorrected-reads", Value: 258},
		}}, h)

		deferred := scsitest.Check(3, 0x0c, 0)
		deferred.Sense[0] = 0x71
		u.With(func() { u.Faults = []scsitest.Reply{deferred} })
		for range 2 {
			h, err = d.Health()
			require.NoError(t, err)
			require.Contains(t, h.Failure, "lost a write")
		}
	})
}

// TestUnansweredQueryIsNotRepeated: a disk that hangs on LOG SENSE costs the others one reset at most.
func TestUnansweredQueryIsNotRepeated(t *testing.T) {
	for _, noAborts := range []bool{false, true} {
		oneDisk(t, func(m *model, d *scsi.Disk, u *scsitest.Unit) {
			u.With(func() { u.Logs = scsitest.HealthLogs(0, 0, 0) })
			m.with(func() { m.hostStatus, m.noAborts = []uint16{holdIt}, noAborts })
			_, err := d.Health()
			require.ErrorIs(t, err, block.ErrMedium)
			roundTrip(t, d, u, 0, 512)
		})
	}
}
