package schedule

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
)

func TestNext(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	require.NoError(t, err)
	const h = time.Hour
	for name, c := range map[string]struct {
		job  bundle.BackupJob
		from string
		want []string
	}{
		"summer time skips the hour": {bundle.BackupJob{At: []time.Duration{2*h + h/2}}, "2027-03-27 02:30 CET", []string{"2027-03-28 03:30 CEST", "2027-03-29 02:30 CEST"}},
		"the hour comes twice":       {bundle.BackupJob{At: []time.Duration{2*h + h/2}}, "2027-10-30 02:30 CEST", []string{"2027-10-31 02:30 CET", "2027-11-01 02:30 CET"}},
		"days and times": {
			bundle.BackupJob{At: []time.Duration{0, 22 * h}, Days: []time.Weekday{time.Sunday}}, "2027-01-04 09:00 CET",
			[]string{"2027-01-10 00:00 CET", "2027-01-10 22:00 CET", "2027-01-17 00:00 CET"},
		},
		"an interval begins anew at midnight": {bundle.BackupJob{Every: 7 * h}, "2027-01-04 13:59 CET", []string{"2027-01-04 14:00 CET", "2027-01-04 21:00 CET", "2027-01-05 00:00 CET"}},
		"a day of 25 hours":                   {bundle.BackupJob{Every: 24 * h}, "2027-10-31 00:00 CEST", []string{"2027-11-01 00:00 CET"}},
	} {
		const layout = "2006-01-02 15:04 MST"
		c.job.Zone = berlin
		at, err := time.ParseInLocation(layout, c.from, berlin)
		require.NoError(t, err)
		for _, want := range c.want {
			at = Next(&c.job, at.UTC())
			require.Equal(t, want, at.In(berlin).Format(layout), name)
		}
	}
}

// TestNextAdvances: in these zones a change of the clock skips or repeats midnight, or is half an hour.
func TestNextAdvances(t *testing.T) {
	for _, name := range []string{"America/Havana", "America/Santiago", "Australia/Lord_Howe"} {
		zone, err := time.LoadLocation(name)
		require.NoError(t, err)
		for _, j := range []bundle.BackupJob{{Zone: zone, At: []time.Duration{0}}, {Zone: zone, Every: 24 * time.Hour}, {Zone: zone, Every: 5 * time.Hour}} {
			at := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
			for at.Year() == 2027 {
				next := Next(&j, at)
				require.WithinRange(t, next, at.Add(time.Minute), at.Add(25*time.Hour), name)
				at = next
			}
		}
	}
}
