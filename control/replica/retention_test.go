package replica

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// The model looks at all syncs that there ever were, and names periods by the calendar.
func TestRetentionFollowsTheCalendar(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := retention{rapid.IntRange(1, 4).Draw(t, "last"), rapid.IntRange(0, 8).Draw(t, "hourly"), rapid.IntRange(0, 8).Draw(t, "daily")}
		pauses := rapid.SampledFrom([]time.Duration{0, time.Minute, 17 * time.Minute, time.Hour, 11 * time.Hour, 40 * 24 * time.Hour})
		now := time.Date(2027, 12, 30, 22, 40, 0, 0, time.FixedZone("", 5*3600+1800))
		var history, kept []point
		for i, pause := range rapid.SliceOfN(pauses, 1, 100).Draw(t, "pauses") {
			now = now.Add(pause)
			p := point{Number: i + 1, Taken: now}
			history, kept = append(history, p), append(r.apply(append(kept, p)), p)
		}
		var want, got []int
		for _, p := range history[max(len(history)-r.last, 0):] {
			want = append(want, p.Number)
		}
		for layout, count := range map[string]int{"2006-01-02 15": r.hourly, time.DateOnly: r.daily} {
			var firsts []int
			seen := map[string]bool{}
			for _, p := range history {
				if period := p.Taken.UTC().Format(layout); !seen[period] {
					seen[period], firsts = true, append(firsts, p.Number)
				}
			}
			want = append(want, firsts[max(len(firsts)-count, 0):]...)
		}
		for _, p := range kept {
			got = append(got, p.Number)
		}
		slices.Sort(want)
		require.Equal(t, slices.Compact(want), got)
	})
}
