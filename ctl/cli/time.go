package cli

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// TimeHelp describes what ParseTime takes.
const TimeHelp = `a time such as 2026-12-24, "2026-12-24 18:00", 18:00 or yesterday, or a span before now such as 2h or "3 days ago"`

var (
	spanPattern = regexp.MustCompile(`^(\d{1,4}) *(sec|second|min|minute|hour|d|day|w|week)s?$`)
	spanUnits   = map[byte]time.Duration{'s': time.Second, 'm': time.Minute, 'h': time.Hour, 'd': 24 * time.Hour, 'w': 7 * 24 * time.Hour}
)

// ParseTime parses the value of a flag such as --since, in the time zone of
// now. An empty text gives the zero time.
func ParseTime(flag, text string, now time.Time) (time.Time, error) {
	today := time.Date(now.Year(), now.Month(), now.Day(), 0, 0, 0, 0, now.Location())
	if t, ok := map[string]time.Time{"": {}, "now": now}[text]; ok {
		return t, nil
	}
	span := strings.TrimSuffix(strings.TrimPrefix(text, "-"), " ago")
	if d, err := time.ParseDuration(span); err == nil && d >= 0 {
		return now.Add(-d), nil
	}
	if m := spanPattern.FindStringSubmatch(span); m != nil {
		n, _ := strconv.Atoi(m[1])
		return now.Add(-time.Duration(n) * spanUnits[m[2][0]]), nil
	}
	days := strings.NewReplacer("today", today.Format(time.DateOnly), "yesterday", today.AddDate(0, 0, -1).Format(time.DateOnly))
	for _, dated := range []string{days.Replace(text), days.Replace("today " + text)} {
		for _, layout := range []string{time.DateOnly, time.DateTime, "2006-01-02 15:04", "2006-01-02T15:04", "2006-01-02T15:04:05", time.RFC3339} {
			if t, err := time.ParseInLocation(layout, dated, now.Location()); err == nil {
				return t, nil
			}
		}
	}
	return time.Time{}, fmt.Errorf("%w: --%s: found %q, expected %s", ErrUsage, flag, text, TimeHelp)
}
