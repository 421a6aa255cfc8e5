package cli

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestParseTime(t *testing.T) {
	now := time.Date(2026, 12, 24, 18, 30, 0, 0, time.FixedZone("", 3600))
	for text, want := range map[string]string{
		"2h": "12-24 16:30", "-1h30m": "12-24 17:00", "10 min ago": "12-24 18:20", "3 days ago": "12-21 18:30", "1w": "12-17 18:30",
		"yesterday": "12-23 00:00", "06:15": "12-24 06:15", "2026-11-01": "11-01 00:00", "2026-11-01 07:00": "11-01 07:00", "2026-11-01T07:00:00Z": "11-01 08:00",
		"today": "12-24 00:00", "yesterday 23:00": "12-23 23:00", "2026-11-01T07:00": "11-01 07:00",
	} {
		got, err := ParseTime("since", text, now)
		require.NoError(t, err)
		require.Equal(t, want, got.In(now.Location()).Format("01-02 15:04"), text)
	}
	for _, text := range []string{"5", "1 month ago", "25:00", "--1h"} {
		_, err := ParseTime("since", text, now)
		require.ErrorIs(t, err, ErrUsage, text)
	}
}
