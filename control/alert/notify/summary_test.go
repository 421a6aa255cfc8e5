package notify

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

func TestSummaryOfABackupJob(t *testing.T) {
	e := v1.AlertEvent{
		Alert: v1.Alert{Kind: "backup-summary", Object: "job nightly", Severity: v1.SeverityInfo, Text: "text", Since: time.Unix(0, 0)},
		Event: v1.AlertOccurred,
		Backups: &v1.BackupSummary{Succeeded: 4, Failed: 1, VMs: []v1.BackupResult{
			{VM: "db", Node: "a", State: v1.BackupFailed, Problem: "the target says\n\x1b[2J\tfull"},
			{VM: "web", Node: "b", State: v1.BackupOK, Backup: "web/1", Seconds: 90, Stored: 3 << 29},
		}},
	}
	m := NewMessage("office", []v1.AlertEvent{e}, false)
	require.Equal(t, v1.SeverityInfo, m.Severity)
	require.Equal(t, "[office] INFO backup-summary, job nightly: 4 of 5 made", m.Title)
	require.Equal(t, `INFO backup-summary, job nightly
  text

  VM   NODE  STATE   TIME   ADDED    BACKUP OR PROBLEM
  db   a     failed  -      -        the target says ?[2J full
  web  b     ok      1m30s  1.5 GiB  web/1
  and 3 more, none in a worse state

  since 1970-01-01 00:00:00 UTC

`, body(m))
}
