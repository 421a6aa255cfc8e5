package server_test

import (
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/errcode"
	"ringo/api/v1"
)

// session logs a user in, and returns a client of that session.
func (s *site) session(user string) *client.Client {
	token, err := s.As(user).Logins().Login(s.t.Context(), v1.Login{User: user, Password: s.Passwords[user]})
	require.NoError(s.t, err)
	return s.As(user, func(c *client.Config) { c.Token = token })
}

func sessionsOf(t *testing.T, c *client.Client) (places []string, all v1.Sessions) {
	all, err := c.Access().Sessions(t.Context())
	require.NoError(t, err)
	for _, x := range all.Sessions {
		places = append(places, x.User+"@"+x.Node)
	}
	return places, all
}

func TestSessionsOfTheWholeCluster(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		all, ctx := threeMembers(t, install(t)), t.Context()
		a, b, c := all["a"], all["b"], all["c"]
		require.NoError(t, a.do(http.MethodPost, "/v1/vms", v1.Definition{Name: "web", Memory: 8 * mib, Kernel: "talk"}, nil))
		ann, oli := a.session("ann"), b.session("oli")
		oliElsewhere, vic := c.session("oli"), c.session("vic")
		places, listed := sessionsOf(t, ann)
		require.ElementsMatch(t, []string{"ann@a", "oli@b", "oli@c", "vic@c"}, places)
		places, own := sessionsOf(t, oli)
		require.ElementsMatch(t, []string{"oli@b", "oli@c"}, places)
		ids := map[string]string{}
		for _, x := range listed.Sessions {
			ids[x.User+"@"+x.Node] = x.ID
			require.Equal(t, x.User == "ann", x.Current)
			require.NotEmpty(t, x.From)
		}
		require.Empty(t, own.Warnings)

		_, err := oli.Access().EndSession(ctx, ids["vic@c"])
		refused(t, http.StatusNotFound, err)
		_, err = oli.Access().EndSessionsOf(ctx, "vic")
		refused(t, http.StatusForbidden, err)
		viewing := b.As("oli", func(c *client.Config) { c.Token = b.token("oli", v1.NewToken{Role: v1.RoleView}).Token })
		places, _ = sessionsOf(t, viewing)
		require.Empty(t, places, "the sessions may do more than the token")

		// The VM is on a, so c forwards the console.
		ends(t, vic, "web", func() {
			_, open := sessionsOf(t, vic)
			require.Equal(t, 1, open.Sessions[0].Streams)
			done, err := ann.Access().EndSession(ctx, ids["vic@c"])
			require.NoError(t, err)
			require.Len(t, done.Ended, 1)
		})
		_, err = vic.VMs().List(ctx)
		refused(t, http.StatusUnauthorized, err)

		done, err := oli.Access().EndSessionsOf(ctx, "oli")
		require.NoError(t, err)
		require.Equal(t, ids["oli@c"], done.Ended[0].ID)
		_, err = oliElsewhere.VMs().List(ctx)
		refused(t, http.StatusUnauthorized, err)
		places, _ = sessionsOf(t, oli)
		require.Equal(t, []string{"oli@b"}, places, "the session that asks stays")

		b.Fail()
		time.Sleep(10 * time.Second)
		places, listed = sessionsOf(t, ann)
		require.Equal(t, []string{"ann@a"}, places)
		require.Len(t, listed.Warnings, 1)
		require.Contains(t, listed.Warnings[0], "the sessions of node b are missing")
		_, err = ann.Access().EndSession(ctx, ids["oli@b"])
		require.Equal(t, errcode.PeerFailed, v1.CodeOf(err))
	})
}

func TestEndingASessionEndsItsEventStream(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("a"), t}
		browser, _ := s.login("vic", s.Passwords["vic"])
		stream, err := browser.Get("https://" + s.Address + "/v1/events")
		require.NoError(t, err)
		defer stream.Body.Close()
		_, err = s.As("ann").Access().EndSessionsOf(t.Context(), "vic")
		require.NoError(t, err)
		began := time.Now()
		_, _ = io.Copy(io.Discard, stream.Body)
		require.Less(t, time.Since(began), time.Second)
	})
}

func TestTheBannerPrecedesALoginOnAllNodes(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		all := sharing(t, "node:\n  banner: |\n    Authorized use only.\n    <b>All</b> is logged.\n", "a", "b")
		b := all[1]
		require.JSONEq(t, `{"text": "Authorized use only.\n<b>All</b> is logged."}`, b.read(b.browser(), "/v1/login/banner"))
		require.ErrorContains(t, b.share(`node: {banner: "\e[2J"}`), "a banner is plain text")
		require.NoError(t, b.share("{}"))
		require.JSONEq(t, `{"text": ""}`, b.read(b.browser(), "/v1/login/banner"))
	})
}
