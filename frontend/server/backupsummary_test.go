package server_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/internal/release"
)

// webhook adds a receiver, and returns the messages that have a summary.
func (l *backupLab) webhook() <-chan v1.AlertMessage {
	messages := make(chan v1.AlertMessage, 100)
	listener := l.nodes[0].Network.Listen("127.0.0.99:80")
	l.t.Cleanup(func() { _ = listener.Close() })
	go http.Serve(listener, http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) {
		var m v1.AlertMessage
		if json.NewDecoder(q.Body).Decode(&m) == nil && m.Events[0].Backups != nil {
			messages <- m
		}
	}))
	_, err := l.admin.Alerts().SetReceiver(l.t.Context(), "chat", v1.Receiver{Webhook: "http://127.0.0.99/"})
	require.NoError(l.t, err)
	return messages
}

func TestAJobOnTwoNodesSendsOneSummary(t *testing.T) {
	onBackupLab(t, release.Level05, []string{"a", "b"}, func(t *testing.T, l *backupLab) {
		ctx, messages := t.Context(), l.webhook()
		l.define(0, "web", "web", "")
		l.define(1, "db", "db", "")
		at := time.Now().Add(4 * time.Minute).UTC().Format("15:04")
		job := v1.BackupJob{Target: "offsite", Tags: []string{"lab"}, At: []string{at}, Notes: "{{vm}} on {{node}}", Summary: "always"}
		_, err := l.admin.Backups().PutJob(ctx, "nightly", job)
		require.NoError(t, err)
		time.Sleep(6 * time.Minute)
		require.Len(t, messages, 1)
		m := <-messages
		require.Equal(t, "[a-cluster] INFO backup-summary, job nightly: 3 of 3 made", m.Title)
		require.Equal(t, v1.SeverityInfo, m.Severity)
		run := m.Events[0].Backups
		require.Equal(t, []string{"_settings", "db", "b", "web", "a"}, []string{run.VMs[0].VM, run.VMs[1].VM, run.VMs[1].Node, run.VMs[2].VM, run.VMs[2].Node})
		require.NotZero(t, run.Stored)

		_, err = l.admin.Backups().RunWith(ctx, "nightly", v1.BackupRun{VMs: []string{"db"}, Notes: "before the upgrade"})
		require.NoError(t, err)
		time.Sleep(2 * time.Minute)
		require.Len(t, messages, 1)
		require.True(t, (<-messages).Events[0].Backups.Requested)
		all, err := l.owner.VMs().Backups(ctx, "db")
		require.NoError(t, err)
		require.Equal(t, []string{"before the upgrade", "db on b"}, []string{all[0].Notes, all[1].Notes})
	})
}

func TestNotesAndSummariesWaitForTheEndOfAnUpgrade(t *testing.T) {
	onBackupLab(t, release.Level04, []string{"a"}, func(t *testing.T, l *backupLab) {
		l.define(0, "web", "web", "")
		l.job(1)
		_, err := l.admin.Backups().RunWith(t.Context(), "nightly", v1.BackupRun{Notes: "x"})
		require.ErrorContains(t, err, "new in release 0.5")
		for _, job := range []v1.BackupJob{{Notes: "x"}, {Summary: "always"}} {
			job.Target, job.Every = "offsite", "1h"
			_, err = l.admin.Backups().PutJob(t.Context(), "nightly", job)
			require.ErrorContains(t, err, "new in release 0.5")
		}
	})
}

func TestOnlyAdministratorsWriteNotesAndOwnersReadOnlyTheirs(t *testing.T) {
	onBackupLab(t, release.Level05, []string{"a"}, func(t *testing.T, l *backupLab) {
		ctx := t.Context()
		l.define(0, "web", "web", "")
		l.job(1)
		l.run()
		all, err := l.owner.VMs().Backups(ctx, "web")
		require.NoError(t, err)
		set := func(c *client.Client, text string) error {
			_, err := c.Backups().SetNotes(ctx, "offsite", all[0].ID, text)
			return err
		}
		refused(t, http.StatusForbidden, set(l.owner, "mine"))
		_, err = l.owner.Backups().RunWith(ctx, "nightly", v1.BackupRun{Notes: "mine"})
		refused(t, http.StatusForbidden, err)
		for _, path := range []string{"/v1/alerts", "/v1/vms/demo/backups", "/v1/backup-targets/offsite/backups"} {
			refused(t, http.StatusForbidden, l.owner.Do(ctx, http.MethodGet, path, "", nil, nil))
		}
		_, err = l.owner.Exports().Open(ctx, "web", v1.NewExport{})
		refused(t, http.StatusForbidden, err)

		for _, hostile := range []string{"\x1b[2J", "\u009b2J", "a\r\nBcc: x", "\x00", strings.Repeat("ä", 513)} {
			require.ErrorContains(t, set(l.admin, hostile), "notes", hostile)
			_, err = l.admin.Backups().RunWith(ctx, "nightly", v1.BackupRun{Notes: hostile})
			require.ErrorContains(t, err, "notes", hostile)
			_, err = l.admin.Backups().PutJob(ctx, "other", v1.BackupJob{Target: "offsite", Every: "1h", Notes: hostile})
			require.ErrorContains(t, err, "notes", hostile)
		}

		// A client that edits notes sends back what it has read.
		const text = "a\tb\n<b>c</b> \u0645\u06cc\u200c\u0634\u0648\u062f \U0001f469\u200d\U0001f4bb"
		require.NoError(t, set(l.admin, text))
		all, err = l.owner.VMs().Backups(ctx, "web")
		require.NoError(t, err)
		require.Equal(t, text, all[0].Notes)
	})
}
