package rotation_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/ctl/rotation"
	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

func requireStatus(t *testing.T, status int, err error) {
	t.Helper()
	var e *v1.Error
	require.ErrorAs(t, err, &e)
	require.Equal(t, status, e.Status, e.Found)
}

func TestAuthorityInterruptedAfterEachStep(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a, b, c := s.cluster()
		s.addWitness(a)
		old, owner := s.copyOfFolder(), s.owner(a, b, c)
		stop := s.watchLeases(a, b, c)
		reports := s.interrupted((*rotation.Rotator).RotateAuthority, func(report string) {
			time.Sleep(time.Second)
			s.requireAllAnswer(report, a, b, c)
		})
		var want []string
		for _, step := range []string{"trusts the new CA", "uses the new CA", "refuses the old CA"} {
			for _, name := range []string{"a", "b", "c", "w"} {
				want = append(want, name+": "+step)
			}
		}
		require.Equal(t, want, reports)
		time.Sleep(4 * time.Second)
		stop()
		require.Equal(t, owner, s.owner(a, b, c))

		// A thief of c's first bundle is refused by the others, and by ringoctl.
		c.Fail()
		stolen, err := old.Node("c")
		require.NoError(t, err)
		bootStolen(c, stolen)
		require.False(t, leased(c))
		all, err := s.admin(a).Access().Keys(t.Context())
		require.NoError(t, err)
		require.Contains(t, all[2].Problem, "unknown authority")
		require.ErrorContains(t, s.ping(s.admin(c)), "unknown authority")
	})
}

// bootStolen starts a failed node with stolen keys in the place of its stored ones.
func bootStolen(n *servertest.Site, stolen *keys.Node) {
	stolen.Rotation.Generation = 1000
	n.Boot(stolen)
	time.Sleep(5 * time.Second)
}

// addWitness runs the witness w.
func (s *site) addWitness(n *servertest.Site) (start func() func(), stop func()) {
	start = n.AddWitness("w")
	stop = start()
	time.Sleep(3 * time.Second)
	return start, stop
}

func TestMigrationAndPoolGoOn(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a, b, c := s.cluster()
		ctx, r := t.Context(), s.rotator()
		r.KeepOld = true
		defer s.watchLeases(a, b, c)()
		to, _ := s.bystander(a, b, c)
		s.Network.Rate.Store(100 << 10)
		task, err := s.admin(a).VMs().Migrate(ctx, "db", client.Any, v1.Move{To: to.Name, Limit: 1000})
		require.NoError(t, err)
		require.NoError(t, r.RotateAuthority(ctx))

		// c has no disk of the pool, so it writes both copies through other nodes.
		data, uploaded := bytes.Repeat([]byte("written meanwhile"), 1<<16)[:1<<20], make(chan error, 1)
		writer := s.admin(c)
		go func() { uploaded <- writer.Upload(ctx, "tank/x", bytes.NewReader(data), int64(len(data)), nil) }()
		time.Sleep(time.Second)
		require.NoError(t, s.rotator().Resume(ctx))
		require.Empty(t, uploaded, "it has ended too early")
		require.Len(t, a.Cluster(t).Moves, 1, "it has ended too early")
		require.NoError(t, <-uploaded)
		s.Network.Rate.Store(0)
		for _, n := range []*servertest.Site{a, b, c} {
			log, err := s.admin(n).Node().Log(ctx, "warn")
			require.NoError(t, err)
			for _, e := range log {
				require.NotRegexp(t, "tank|is lost", e.Text)
			}
		}
		var got bytes.Buffer
		require.NoError(t, s.admin(c).Download(ctx, "tank/x", &got, nil))
		require.True(t, bytes.Equal(data, got.Bytes()))
		require.NoError(t, s.admin(a).Wait(ctx, task.ID, nil))
		time.Sleep(time.Second)
		require.Equal(t, to.Name, s.owner(a, b, c).Name)
	})
}

func TestNodeDownAndRestarted(t *testing.T) {
	tier.Long(t)
	onSite(t, func(t *testing.T, s *site) {
		a, b, c := s.cluster()
		ctx := t.Context()
		down, others := s.bystander(a, b, c)
		down.Fail()
		require.ErrorContains(t, s.rotator().RotateAuthority(ctx), "nothing was changed, since these nodes do not take part:\n  "+down.Name+": ")
		require.Zero(t, s.rotator().Folder.Progress())
		down.Boot(nil)
		time.Sleep(8 * time.Second)
		defer s.watchLeases(others...)()

		// It restarts with its first bundle after each of its steps.
		s.interrupted(func(r *rotation.Rotator, ctx context.Context) error {
			r.KeepOld = true
			return r.RotateAuthority(ctx)
		}, func(report string) {
			if strings.HasPrefix(report, down.Name) {
				reboot(down, nil)
				require.True(t, leased(down), report)
			}
		})
		down.Fail()
		require.ErrorContains(t, s.rotator().Resume(ctx), `the rotation waits in the step "switch"`)
		require.Len(t, s.rotator().Folder.Trust().Authorities, 2)
		down.Boot(nil)
		time.Sleep(8 * time.Second)
		require.NoError(t, s.rotator().Resume(ctx))
		reboot(down, nil)
		require.True(t, leased(down))

		// A forced rotation cuts it off, until it is readmitted.
		down.Fail()
		r := s.rotator()
		r.Force = true
		require.NoError(t, r.RotateAuthority(ctx))
		require.Len(t, s.warnings, 1)
		require.Contains(t, s.warnings[0], "run ringoctl key readmit "+down.Name)
		down.Boot(nil)
		time.Sleep(8 * time.Second)
		require.False(t, leased(down))
		s.addresses[down.Name] = down.Address
		require.NoError(t, s.rotator().Resume(ctx))
		require.Len(t, s.warnings, 1, "resume does not trust the old CA")
		require.NoError(t, s.rotator().Readmit(ctx, down.Name))
		time.Sleep(8 * time.Second)
		require.True(t, leased(down))
		s.requireAllAnswer("at the end", a, b, c)
		s.owner(others...)
	})
}

func TestNodeKeys(t *testing.T) {
	tier.Long(t)
	onSite(t, func(t *testing.T, s *site) {
		a, b, c := s.cluster()
		start, stopWitness := s.addWitness(a)
		old, ctx := s.copyOfFolder(), t.Context()
		token, err := s.admin(a).Node().NewToken(ctx, v1.NewToken{})
		require.NoError(t, err)
		require.ErrorContains(t, s.rotator().RotateNodes(ctx, []string{"d"}), `found the node "d"`)
		stop := s.watchLeases(a, b, c)
		reports := s.interrupted(func(r *rotation.Rotator, ctx context.Context) error { return r.RotateNodes(ctx, nil) }, func(report string) {
			require.ErrorIs(t, s.rotator().RotateAuthority(ctx), keys.ErrUnfinished)
			time.Sleep(time.Second)
		})
		require.Len(t, reports, 8)
		stopWitness()
		start()
		time.Sleep(4 * time.Second)
		stop()
		s.owner(a, b, c)
		s.requireAllAnswer("afterwards", a, b, c)
		require.NoError(t, s.ping(s.withToken(b, token.Token)))

		stale := s.rotator()
		stale.Folder = old
		require.ErrorContains(t, stale.RotateNodes(ctx, []string{"a"}), "node a has keys of generation 2, and "+old.Path+" has 0")

		require.ErrorContains(t, s.rotator().Revoke(ctx, "w"), "node w answers")
		stolen, err := old.Node("c")
		require.NoError(t, err)
		c.Fail()
		bootStolen(c, stolen)
		require.False(t, leased(c))
		require.ErrorIs(t, s.ping(s.admin(c)), keys.ErrCertificateRevoked)
		require.ErrorContains(t, s.ping(s.admin(a).On("c")), keys.ErrCertificateRevoked.Error())
	})
}

// TestRevoke: the connections that a node has open end with its certificate.
func TestRevoke(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a, b, c := s.cluster()
		events := follow(t, s.admin(a).On("c"))
		r := s.rotator()
		r.Force = true
		require.NoError(t, r.Revoke(t.Context(), "c"))
		time.Sleep(5 * time.Second)
		require.Len(t, events, 1)
		require.Equal(t, []bool{true, true, false}, []bool{leased(a), leased(b), leased(c)})
		for _, l := range a.Member().Links() {
			require.Equal(t, l.Peer == "b", l.State.String() == v1.LinkUp, "heartbeats of %s", l.Peer)
		}
		names, err := s.Keys.Nodes()
		require.NoError(t, err)
		require.Equal(t, []string{"a", "b"}, names)
	})
}

// follow opens an event stream. The channel gets a value when that ends.
func follow(t *testing.T, c *client.Client) chan error {
	ended := make(chan error, 1)
	go func() { ended <- c.Events(t.Context(), 0, func(client.Event) error { return nil }) }()
	time.Sleep(time.Second)
	require.Empty(t, ended)
	return ended
}

func TestCredentialsOfUsers(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		n, ctx := s.AddMember("a"), t.Context()
		s.addresses["a"] = n.Address
		old, exported := s.copyOfFolder(), n.As("vic")
		before, err := s.admin(n).Node().NewToken(ctx, v1.NewToken{Name: "before"})
		require.NoError(t, err)
		idle := n.As("oli")
		require.NoError(t, s.ping(idle))
		streams := []chan error{follow(t, exported), follow(t, s.withToken(n, before.Token))}

		r := s.rotator()
		r.KeepOld = true
		require.NoError(t, r.RotateAuthority(ctx))
		require.NoError(t, s.ping(s.withToken(n, before.Token)))
		after, err := s.admin(n).Node().NewToken(ctx, v1.NewToken{Name: "after"})
		require.NoError(t, err)
		again := n.As("vic")
		kept := follow(t, again)
		require.Empty(t, streams[0])
		require.Empty(t, streams[1])

		require.NoError(t, s.rotator().Resume(ctx))
		time.Sleep(time.Second)
		require.Equal(t, []int{1, 1, 0}, []int{len(streams[0]), len(streams[1]), len(kept)})
		requireStatus(t, http.StatusUnauthorized, s.ping(idle))
		requireStatus(t, http.StatusUnauthorized, s.ping(s.withToken(n, before.Token)))
		require.NoError(t, s.ping(s.withToken(n, after.Token)))
		require.NoError(t, s.ping(again))
		tokens, err := s.admin(n).Access().Tokens(ctx)
		require.NoError(t, err)
		require.Len(t, tokens, 1)
		_, err = s.withToken(n, old.SystemToken()).Access().Exchange(ctx, keys.Directory{})
		requireStatus(t, http.StatusUnauthorized, err)
		_, err = s.withToken(n, s.Keys.SystemToken()).Access().Exchange(ctx, keys.Directory{})
		require.NoError(t, err)
		former := n.From(old.Path, func(c *client.Config) { c.Authority = s.Keys.Authority() })
		requireStatus(t, http.StatusUnauthorized, s.ping(former))
		login := v1.Login{User: "ann", Password: s.Passwords["ann"]}
		require.NoError(t, s.withToken(n, "").Do(ctx, http.MethodPost, "/v1/login", "", login, nil))

		// Not even an administrator can bring keys of the old CA.
		u, err := old.Update(v1.NodeKeys{Node: "a"})
		require.NoError(t, err)
		_, err = s.admin(n).Access().UpdateKeys(ctx, "a", u)
		requireStatus(t, http.StatusUnprocessableEntity, err)
		requireNoSecrets(t, s, n)
	})
}

func requireNoSecrets(t *testing.T, s *site, n *servertest.Site) {
	var all bytes.Buffer
	require.NoError(t, s.admin(n).Report(t.Context(), true, &all))
	for _, path := range []string{"keys", "audit", "log", "node", "settings", "files"} {
		text, err := client.Get[json.RawMessage](t.Context(), s.admin(n), "/v1/"+path)
		require.NoError(t, err, path)
		all.Write(text)
	}
	k, err := s.Keys.Node(n.Name)
	require.NoError(t, err)
	require.Contains(t, all.String(), "generation=3 certificate=a/")
	require.NotContains(t, all.String(), "PRIVATE KEY")
	require.NotContains(t, all.String(), base64.StdEncoding.EncodeToString(k.Secret))
}

func TestBundlesAfterRotation(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		n, ctx := s.AddMember("a"), t.Context()
		s.addresses["a"] = n.Address
		_, err := s.admin(n).Access().AddUser(ctx, v1.NewUser{Name: "otto", Role: v1.RoleView})
		require.NoError(t, err)
		require.NoError(t, s.rotator().RotateAuthority(ctx))
		fresh, err := s.Keys.Node("a")
		require.NoError(t, err)
		ofRelease := *fresh // its ringoctl knows no rotation.json
		ofRelease.Rotation = keys.Rotation{}
		foreign := servertest.Install(t)
		require.NoError(t, foreign.Keys.WriteUser("ann", foreign.Keys.Path))
		takeover, err := foreign.Keys.Node("a")
		require.NoError(t, err)

		for i, bundle := range []*keys.Node{nil, fresh, &ofRelease} {
			reboot(n, bundle)
			all, err := s.admin(n).Access().Keys(ctx)
			require.NoError(t, err, i)
			require.EqualValues(t, 3, all[0].Generation, i)
			users, err := s.admin(n).Access().Users(ctx)
			require.NoError(t, err)
			require.True(t, slices.ContainsFunc(users, func(u v1.User) bool { return u.Name == "otto" }), i)
		}
		reboot(n, takeover)
		require.NoError(t, s.ping(n.From(foreign.Keys.Path)))
		require.Error(t, s.ping(s.admin(n)))
	})
}

func TestRefusals(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		n, ctx := s.Add("a"), t.Context()
		r := s.rotator()
		r.Force = true
		require.ErrorContains(t, r.RotateAuthority(ctx), "no node takes part:\n  a: it has no context")
		s.addresses["a"] = n.Address
		require.ErrorContains(t, r.RotateAuthority(ctx), "no node.state, and would restart with the old keys of their bundles: a")
		_, err := s.Keys.Node("gone")
		require.NoError(t, err)
		r.Force, r.AllowStateless = false, true
		require.ErrorContains(t, r.RotateNodes(ctx, []string{"a"}), "gone: it has no context")
		require.NoFileExists(t, filepath.Join(s.Keys.Path, "rotation.json"))

		require.NoError(t, r.Revoke(ctx, "gone"))
		require.NoError(t, r.RotateAuthority(ctx))
		require.Contains(t, s.warnings, "a has no node.state: make its bundle anew before it restarts")
		reboot(n, nil)
		require.Error(t, s.ping(s.admin(n)))
		require.NoError(t, r.Readmit(ctx, "a"))
		require.NoError(t, s.ping(s.admin(n)))
	})
}

// TestUnknownCertificateIsRevoked: the folder lacks the certificate of a node that was adopted elsewhere.
func TestUnknownCertificateIsRevoked(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		var first *keys.Node
		s.addresses["a"] = s.AddMember("a", func(c *server.Config) { first = c.Keys }).Address
		require.NoError(t, os.Remove(filepath.Join(s.Keys.Path, "nodes", "a.pem")))
		require.NoError(t, s.rotator().RotateNodes(t.Context(), []string{"a"}))
		require.Contains(t, s.Keys.Trust().Revoked, keys.CertificateID(first.Pair.Certificate))
	})
}

func TestHealthWarnsBeforeExpiry(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		time.Sleep(time.Until(s.Keys.Authority().NotAfter) - keys.ExpiryWarning - time.Second)
		n := s.AddMember("a")
		s.addresses["a"] = n.Address
		problems := func() string {
			x, err := s.admin(n).Node().Get(t.Context())
			require.NoError(t, err)
			return strings.Join(x.Health.Problems, "\n")
		}
		require.NotContains(t, problems(), "expires")
		time.Sleep(2 * time.Second)
		require.Contains(t, problems(), "the installation's CA expires on 2019-12-26; replace it before with: ringoctl key rotate-ca")
		require.NoError(t, s.rotator().RotateAuthority(t.Context()))
		require.NotContains(t, problems(), "expires")
	})
}
