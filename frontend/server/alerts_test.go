package server_test

import (
	"encoding/json"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

// TestAlertsOfACluster: a receiver that is added on one node learns once that the leader is lost, and once that it is back.
func TestAlertsOfACluster(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		all, ctx := sharing(t, "{}", "a", "b", "c"), t.Context()
		events := make(chan string, 100)
		l := all[0].Network.Listen("127.0.0.99:80")
		defer l.Close()
		go http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			var m v1.AlertMessage
			if q.URL.Path != "/hunter2" || json.NewDecoder(q.Body).Decode(&m) != nil {
				http.Error(w, q.URL.Path, http.StatusNotFound)
			}
			for _, e := range m.Events {
				events <- e.Event + " " + e.Kind + " " + e.Object
			}
		}))
		expect := func(after time.Duration, want ...string) {
			t.Helper()
			var got []string
			for time.Sleep(after); len(events) > 0; {
				got = append(got, <-events)
			}
			require.Equal(t, want, got)
		}

		b, c := all[1].As("ann"), all[2].As("ann")
		hook := v1.Receiver{Webhook: "{{secret}}", Secret: "hook", Severity: "critical"}
		done, err := b.Alerts().SetReceiver(ctx, "chat", hook)
		require.NoError(t, err)
		require.Contains(t, done.Warnings[0], "until its secret is set")
		_, err = b.Secrets().Set(ctx, "hook", "http://127.0.0.99/hunter2/typo")
		require.NoError(t, err)
		time.Sleep(time.Second)
		require.ErrorContains(t, c.Alerts().Test(ctx, "chat"), "node c cannot deliver to chat: the server answers 404 Not Found")
		_, err = b.Secrets().Set(ctx, "hook", "http://127.0.0.99/hunter2")
		require.NoError(t, err)
		require.NoError(t, c.Alerts().Test(ctx, "chat"))
		defined, err := c.Alerts().Receiver(ctx, "chat")
		require.NoError(t, err)
		require.Equal(t, hook, defined)
		_, err = c.Secrets().Delete(ctx, "hook")
		require.ErrorContains(t, err, "in use: receiver chat")
		expect(10*time.Second, "occurred test receiver chat")

		all[0].Fail()
		expect(80*time.Second, "raised node-lost node a")
		listed, err := all[2].As("vic").Alerts().List(ctx)
		require.NoError(t, err)
		require.Equal(t, "node a", listed.Open[0].Object)
		all[0].Boot(nil)
		expect(2*time.Minute, "cleared node-lost node a")

		for _, path := range []string{"/v1/alerts", "/v1/alerts/receivers", "/v1/audit", "/v1/log", "/v1/settings", "/v1/node"} {
			require.NotContains(t, string(fetch[json.RawMessage](t, c, path)), "hunter2", path)
		}
		_, err = c.Alerts().DeleteReceiver(ctx, "chat")
		require.NoError(t, err)
		require.ErrorContains(t, c.Alerts().Test(ctx, "chat"), "there is no receiver")
	})
}
