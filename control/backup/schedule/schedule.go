package schedule

import (
	"slices"
	"time"

	"ringo/api/bundle"
)

// Next returns a job's first scheduled time after t. A time of day that a change to summer time skips is
// shifted by that hour, and one that comes twice counts once.
func Next(j *bundle.BackupJob, t time.Time) time.Time {
	year, month, day := t.In(j.Zone).Date()
	onClock := func(days int, at time.Duration) time.Time {
		return time.Date(year, month, day+days, 0, int(at/time.Minute), 0, 0, j.Zone)
	}
	if j.Every != 0 {
		for days := 0; ; days++ {
			midnight, end := onClock(days, 0), onClock(days+1, 0)
			switch next := midnight.Add(t.Sub(midnight).Truncate(j.Every) + j.Every); {
			case midnight.After(t):
				return midnight
			case next.Before(end) && j.Every < 24*time.Hour: // a day may have 25 hours
				return next
			}
		}
	}
	for days := 0; ; days++ {
		if len(j.Days) > 0 && !slices.Contains(j.Days, onClock(days, 12*time.Hour).Weekday()) {
			continue
		}
		var first time.Time
		for _, at := range j.At { // a shifted time may overtake the next
			if next := onClock(days, at); next.After(t) && (first.IsZero() || next.Before(first)) {
				first = next
			}
		}
		if !first.IsZero() {
			return first
		}
	}
}
