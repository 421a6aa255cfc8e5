package bundle

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func jobWith(keys string) (*Bundle, error) {
	return withBackups(`
backup-targets: [{name: nas, url: "nfs://nas/b"}]
backup-jobs: [{target: nas, every: 1h, ` + keys + `}]
alerts: [{name: ops, webhook: "https://example.org"}, {name: alive, heartbeat: "https://example.org"}]
`)
}

func TestNotesOfAJob(t *testing.T) {
	b, err := jobWith(`notes: "{{vm}} [{{tags}}] by {{job}} on {{node}} of {{cluster}}", summary: always, summary-to: ops`)
	require.NoError(t, err)
	j := b.BackupJobs[0]
	require.Equal(t, "{{node}} [a, b] by nas on n of c", j.NotesFor(NotesValues{VM: "{{node}}", Tags: []string{"a", "b"}, Node: "n", Cluster: "c"}))
	require.NoError(t, CheckBackupNotes(j.NotesFor(NotesValues{VM: "x" + strings.Repeat("ä", MaxBackupNotes)})))

	for keys, want := range map[string]string{
		`notes: "{{guestname}}"`:              "expected one of {{vm}}",
		`notes: "a\eb"`:                       "without control characters",
		"notes: " + strings.Repeat("x", 1025): "at most 1024",
		"summary: sometimes":                  "backup-jobs[0].summary",
		"summary: never, summary-to: ops":     "no effect without summary",
		"summary: always, summary-to: alive":  "no mail or webhook receiver",
	} {
		_, err := jobWith(keys)
		require.ErrorContains(t, err, want)
	}
}
