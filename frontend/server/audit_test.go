package server_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
)

// audited gives the entries since a time, the oldest first, each as a line.
func (s *site) audited(since time.Time) (lines []string) {
	log, err := s.As("ann").Access().Audit(s.t.Context(), v1.AuditQuery{Since: since, Limit: 1000})
	require.NoError(s.t, err)
	require.Empty(s.t, log.Warnings)
	for _, e := range slices.Backward(log.Entries) {
		lines = append(lines, strings.Join(strings.Fields(strings.Join([]string{e.Node, e.User, e.By, e.Token, e.Via, e.Action, e.Object, e.Detail, e.Result}, " ")), " "))
	}
	return lines
}

func TestAuditLog(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		a := threeMembers(t, install(t))["a"]
		token, ann := a.token("ann", v1.NewToken{Name: "ci"}), a.As("ann")
		byToken := func(method, path, body string, more ...string) {
			a.ask(a.browser(), method, path, body, append(more, "Authorization", "Bearer "+token.Token, "If-Match", "*", "Content-Type", "application/json")...)
		}
		for _, step := range []struct {
			do   func()
			want []string
		}{
			{func() { byToken("POST", "/v1/volumes", `{"name": "main/x", "size": 1048576}`) }, []string{"a ann token ci create-volume main/x size=1048576 done"}},
			{func() { byToken("POST", "/v1/nodes/b/vms/other/start", "") }, []string{"b ann token ci a start-vm other done"}},
			{func() {
				byToken("DELETE", "/v1/vms/none", "", "Ringo-Forwarded", "b", "Ringo-Origin", "by=console&proof=x")
			}, []string{"a ann token ci delete-vm none failed"}},
			{func() { byToken("GET", "/v1/volumes/main/x/content", "") }, []string{"a ann token ci download-volume main/x started"}},
			{func() { byToken("GET", "/v1/vms", "") }, nil},
			{func() { _ = a.As("vic").VMs().Delete(t.Context(), "other", client.Any) }, []string{"a vic certificate delete-vm other refused"}},
			{func() { a.login("vic", "wrong") }, []string{"a login vic refused"}},
			{func() { a.login("a password", "") }, []string{"a login refused"}},
			{func() { a.login("vic", a.Passwords["vic"]) }, []string{"a vic session login vic done"}},
			{func() { openConsole(t, a.As("oli"), "other") }, []string{"a oli certificate open-console other started"}},
			{func() {
				s, _ := ann.Settings().Get(t.Context())
				require.NoError(t, ann.Settings().Apply(t.Context(), client.Any, strings.Replace(s.Text, "name: other", "name: third", 1)))
			}, []string{"a ann certificate apply-settings third, other add vms third, delete vms other done"}},
			{func() { byToken("POST", "/v1/vms/third/clone", `{"name": "copy"}`) }, []string{"a ann token ci clone-vm third name=copy started", "a ann task clone third to copy it does not start with the node until autostart is turned on, since its original may run done"}},
			{func() { _, _ = ann.Access().RevokeToken(t.Context(), token.ID) }, []string{"a ann certificate revoke-token ci user=ann done"}},
			{func() { byToken("GET", "/v1/vms", "") }, []string{"a ann token ci GET /v1/vms refused"}},
		} {
			time.Sleep(time.Second)
			since := time.Now()
			step.do()
			time.Sleep(time.Second)
			require.ElementsMatch(t, step.want, a.audited(since))
		}
		require.True(t, a.logHas("audit: user=ann by=token token=ci from=127.0.0.1 action=create-volume object=main/x"))
	})
}

func TestStrangersCannotFlushTheAuditLog(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).AddMember("a"), t}
		s.act("other", v1.ActionStart)
		stranger := s.browser()
		for range 1000 {
			s.ask(stranger, http.MethodDelete, "/v1/vms/"+strings.Repeat("x", 300), "")
		}
		time.Sleep(time.Minute)
		s.ask(stranger, http.MethodDelete, "/v1/vms/x", "")
		lines := s.audited(time.Time{})
		require.Equal(t, "a ann certificate start-vm other done", lines[0])
		require.Len(t, lines, 102)
		require.Equal(t, 900, s.Node.Audit.List(v1.AuditQuery{})[0].Omitted)
	})
}

func TestTaskHistory(t *testing.T) {
	s := newSite(t)
	s.Node.Audit.Record(v1.AuditEntry{User: "ann", Action: v1.AuditTask, Object: "import main/x", Task: "old", Result: v1.AuditFailed, Error: "no space", Seconds: 2})
	ann := s.As("ann")
	task, err := ann.VMs().Clone(t.Context(), "other", client.Any, "copy")
	require.NoError(t, err)
	require.NoError(t, ann.Wait(t.Context(), task.ID, nil))
	all, err := ann.Tasks().History(t.Context())
	require.NoError(t, err)
	require.Len(t, all, 2)
	require.Equal(t, task.ID, all[0].ID)
	require.Equal(t, "no space", all[1].Error.Found)
	require.Equal(t, 2*time.Second, all[1].Ended.Sub(all[1].Started))
}
