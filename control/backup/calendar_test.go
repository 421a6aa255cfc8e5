package backup

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// The model of this file counts days. Of package time it takes only a zone's offset.

// calendar has the week, the month and the year of each day since Thursday, 1 January 1970.
var calendar = func() (days []struct{ week, month, year int }) {
	week, month := 0, 0
	for year := 1970; year < 2025; year++ {
		lengths := []int{31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31}
		if year%4 == 0 { // as is 2000
			lengths[1]++
		}
		for _, length := range lengths {
			for range length {
				if len(days)%7 == 4 { // a Monday
					week++
				}
				days = append(days, struct{ week, month, year int }{week, month, year})
			}
			month++
		}
	}
	return days
}()

// modelKeeps returns the IDs that stay, of the backups of one VM, the oldest first.
func modelKeeps(r Retention, all []*Backup, zone *time.Location) []string {
	stays := map[int]bool{}
	for rule, count := range []int{r.Last, r.Daily, r.Weekly, r.Monthly, r.Yearly} {
		newest := map[int]int{} // by period
		for i, b := range all {
			if b.Kept {
				stays[i] = true
				continue
			}
			_, offset := b.Made.In(zone).Zone()
			day := int((b.Made.Unix() + int64(offset)) / 86400)
			newest[[]int{i, day, calendar[day].week, calendar[day].month, calendar[day].year}[rule]] = i
		}
		periods := slices.Sorted(maps.Keys(newest))
		for _, period := range periods[max(0, len(periods)-count):] {
			stays[newest[period]] = true
		}
	}
	ids := []string{}
	for _, i := range slices.Sorted(maps.Keys(stays)) {
		ids = append(ids, all[i].ID)
	}
	return ids
}

func without(all, gone []*Backup) []*Backup {
	return slices.DeleteFunc(slices.Clone(all), func(b *Backup) bool { return slices.Contains(gone, b) })
}

func idsOf(all []*Backup, uuid string) []string {
	ids := []string{}
	for _, b := range all {
		if b.VM.UUID == uuid {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// Two VMs of one name are backed up for years, with gaps of minutes to months, and often around New Year. Pruning
// once at the end, and pruning after each backup, both leave what the model keeps.
func TestRetentionAgreesWithTheCalendar(t *testing.T) {
	zones := []string{"UTC", "Europe/Berlin", "America/Los_Angeles", "Pacific/Kiritimati", "Asia/Kathmandu", "Australia/Lord_Howe"}
	gaps := []time.Duration{time.Hour, 24 * time.Hour, 8 * 24 * time.Hour, 70 * 24 * time.Hour}
	rapid.Check(t, func(t *rapid.T) {
		zone, err := time.LoadLocation(rapid.SampledFrom(zones).Draw(t, "zone"))
		require.NoError(t, err)
		count := func(name string, most int) int {
			return rapid.OneOf(rapid.Just(0), rapid.IntRange(1, most)).Draw(t, name)
		}
		r := Retention{count("last", 5), count("daily", 40), count("weekly", 120), count("monthly", 40), count("yearly", 8)}
		at := time.Unix(int64(rapid.IntRange(1e9, 1.3e9).Draw(t, "start")), 0)
		var all, pruned []*Backup
		for i := 0; i < 150 && at.Year() < 2022; i++ {
			switch n := rapid.IntRange(0, 24).Draw(t, "gap"); {
			case n == 24 && at.Month() < time.December:
				at = time.Date(at.Year(), time.December, 26, 0, 0, 0, 0, time.UTC)
			case n == 23: // the same week, month or day of another year
				at = at.AddDate(1, 0, 0)
			default:
				at = at.Add(time.Duration(rapid.Int64Range(1e9, int64(gaps[n%len(gaps)])).Draw(t, "time")))
			}
			kind := rapid.IntRange(0, 19).Draw(t, "kind")
			b := &Backup{ID: fmt.Sprint(at.In(zone)), Name: "db", Made: at, Kept: kind == 19, VM: &VM{UUID: fmt.Sprint(kind%4 == 3)}}
			all, pruned = append(all, b), append(pruned, b)
			pruned = without(pruned, r.Expired(pruned, zone))
		}
		for _, uuid := range []string{"false", "true"} {
			want := modelKeeps(r, slices.DeleteFunc(slices.Clone(all), func(b *Backup) bool { return b.VM.UUID != uuid }), zone)
			require.Equal(t, want, idsOf(without(all, r.Expired(all, zone)), uuid), "pruned once")
			require.Equal(t, want, idsOf(pruned, uuid), "pruned after each backup")
		}
	})
}

// The property test draws these cases only now and then.
func TestAWeekSpansNewYear(t *testing.T) {
	var all []*Backup
	for _, day := range []string{"2019-01-02", "2019-12-31", "2020-01-02"} { // the latter two are in week 1 of 2020
		made, _ := time.Parse(time.DateOnly, day)
		all = append(all, &Backup{ID: day, Made: made, VM: new(VM)})
	}
	require.Equal(t, []string{"2019-12-31"}, idsOf(Retention{Weekly: 5}.Expired(all, time.UTC), ""))
}
