package server_test

import (
	"encoding/json"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/control/backup/target/targettest"
	"ringo/frontend/server/servertest"
	"ringo/storage/block"
)

func setTags(t *testing.T, c *client.Client, vm, tags string) {
	t.Helper()
	_, err := c.VMs().Patch(t.Context(), vm, client.Any, v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditSet, Key: "tags", Value: tags, YAML: true}}})
	require.NoError(t, err)
}

func TestAnOwnerCreatesVMsWithinAQuota(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx, dana := t.Context(), r.Nodes[1].As("oli")
		r.defineOn("main", "debian")
		r.defineOn("main", "mail")
		setTags(t, r.a, "debian", "[lab, other]")
		require.NoError(t, r.convert("debian", true))
		change := func(c v1.UserChange) error {
			_, err := r.a.Access().ChangeUser(ctx, "oli", c)
			return err
		}
		create := func(from string, n v1.Provision) error {
			_, err := finish(t, dana)(dana.VMs().ProvisionFrom(ctx, from, n))
			return err
		}
		forbidden := func(text string, err error) {
			t.Helper()
			require.Contains(t, refused(t, http.StatusForbidden, err).Found, text)
		}
		require.ErrorContains(t, change(v1.UserChange{Role: v1.RoleOwn}), "needs the tag")
		require.ErrorContains(t, change(v1.UserChange{Role: v1.RoleOwn, Tags: "lab", Quota: &v1.Quota{Networks: "lan"}}), "all of vcpus")
		require.NoError(t, change(v1.UserChange{Role: v1.RoleOwn, Tags: "lab"}))
		forbidden("no quota", create("debian", v1.Provision{Name: "web"}))
		quota := v1.Quota{VCPUs: 2, Memory: 24 * mib, Space: 5 * mib}
		require.NoError(t, change(v1.UserChange{Quota: &quota}))
		forbidden("network lan", create("debian", v1.Provision{Name: "web"}))
		quota.Networks = "lan"
		require.NoError(t, change(v1.UserChange{Quota: &quota}))

		forbidden("limited to the VMs with the tag", create("mail", v1.Provision{Name: "web"}))
		forbidden("edits", create("debian", v1.Provision{Name: "web", Edits: []v1.Edit{{Op: v1.EditSet, Key: "disks[0].volume", Value: "main/mail"}}}))
		forbidden("vlan", create("debian", v1.Provision{Name: "web", VLAN: 7}))
		forbidden("space", create("debian", v1.Provision{Name: "web", Disk: 6 * mib}))
		require.ErrorContains(t, create("debian", v1.Provision{Name: "web", Tags: []string{"other"}}), "the owner's")
		require.NoError(t, create("debian", v1.Provision{Name: "web"}))
		require.Equal(t, []string{"lab"}, r.definition("web").Tags)
		forbidden("only from templates", create("web", v1.Provision{Name: "copy"}))
		forbidden("memory: it needs 20M, and 16M of 24M are left", create("debian", v1.Provision{Name: "big", Memory: 20 * mib}))
		require.NoError(t, create("debian", v1.Provision{Name: "db", Linked: true}))
		forbidden("vCPUs", create("debian", v1.Provision{Name: "third"}))
		usage, err := dana.Access().Quota(ctx)
		require.NoError(t, err)
		require.Equal(t, v1.QuotaUsage{Quota: quota, Used: v1.Resources{VCPUs: 2, Memory: 16 * mib, Space: 4 * mib}}, usage)

		_, err = dana.VMs().DeleteWithDisks(ctx, "debian", client.Any, v1.DeleteWithDisks{})
		forbidden("is a template", err)
		forbidden("needs administer", dana.VMs().Delete(ctx, "db", client.Any))
		_, err = dana.VMs().DeleteWithDisks(ctx, "db", client.Any, v1.DeleteWithDisks{})
		require.NoError(t, err)
		require.NoError(t, create("debian", v1.Provision{Name: "third"}))

		time.Sleep(5 * time.Second)
		r.Nodes[0].Fail()
		_, err = dana.Access().Quota(ctx)
		require.ErrorContains(t, err, "while the node a does not answer")
	})
}

func TestAnOwnerRevertsRestoresAndChangesCDs(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i, ctx := install(t), t.Context()
		i.Memory = 256 * mib
		s := &site{i.AddMember("a", servertest.WithTarget(targettest.NewMemory())), t}
		ann, dana := s.As("ann"), s.As("oli")
		define := func() {
			require.NoError(t, ann.Volumes().Create(ctx, "main/web", mib))
			_, err := ann.VMs().Define(ctx, v1.NewDefinition{Text: "{name: web, memory: 8M, kernel: talk, machine: ringo-3, tags: former, disks: [{volume: main/web}], cdroms: [{}]}"})
			require.NoError(t, err)
		}
		define()
		s.backUp("web")
		setTags(t, ann, "web", "[lab]")
		succeeds(t)(ann.Access().ChangeUser(ctx, "oli", v1.UserChange{Tags: "lab"}))
		_, err := dana.VMs().Backups(ctx, "web")
		refused(t, http.StatusForbidden, err)
		succeeds(t)(ann.Access().ChangeUser(ctx, "oli", v1.UserChange{Role: v1.RoleOwn}))

		s.AddISO("debian.iso", "debian")
		require.NoError(t, ann.Volumes().Create(ctx, "main/secret", mib))
		for _, medium := range []v1.DefinedCDROM{{Volume: "main/secret"}, {Image: "talk"}, {Device: "data"}} {
			_, err = dana.VMs().Insert(ctx, "web", client.Any, 0, medium)
			refused(t, http.StatusForbidden, err)
		}
		_, err = dana.VMs().Insert(ctx, "web", client.Any, 0, v1.DefinedCDROM{Volume: "main/debian.iso"})
		require.NoError(t, err)

		completes(t, dana)(dana.Snapshots().Take(ctx, "web", v1.NewSnapshot{Name: "clean"}))
		completes(t, dana)(dana.Snapshots().Revert(ctx, "web", "clean"))
		require.NoError(t, dana.Snapshots().Delete(ctx, "web", "clean"))

		s.act("web", v1.ActionStart)
		require.NoError(t, block.WriteAt(s.FindVM("web").Backends().Disk(0), poolData[:4096], 0))
		s.act("web", v1.ActionStop)
		completes(t, dana)(dana.VMs().RestoreInPlace(ctx, "web", v1.RestoreInPlace{}))
		s.act("web", v1.ActionStart)
		got := make([]byte, 4096)
		require.NoError(t, block.ReadAt(s.FindVM("web").Backends().Disk(0), got, 0))
		require.Zero(t, got[0])
		require.Equal(t, []string{"lab"}, s.FindVM("web").Latest().Tags)
		_, err = dana.VMs().RestoreInPlace(ctx, "other", v1.RestoreInPlace{})
		refused(t, http.StatusForbidden, err)

		// Another VM of that name has none of these backups.
		s.act("web", v1.ActionStop)
		_, err = dana.VMs().DeleteWithDisks(ctx, "web", client.Any, v1.DeleteWithDisks{})
		require.NoError(t, err)
		define()
		setTags(t, ann, "web", "[lab]")
		all, err := dana.VMs().Backups(ctx, "web")
		require.NoError(t, err)
		require.Empty(t, all)
	})
}

func TestADisabledOrExpiredUserIsOutOnAllNodes(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		b := &site{r.Nodes[1], t}
		change := func(user string, c v1.UserChange) error {
			_, err := r.a.Access().ChangeUser(t.Context(), user, c)
			return err
		}
		token := b.token("oli", v1.NewToken{}).Token
		requireAccess := func(status int) {
			t.Helper()
			_, login := b.login("oli", b.Passwords["oli"])
			_, err := b.As("oli").VMs().List(t.Context())
			require.Equal(t, []any{status, status, status == http.StatusOK}, []any{login, b.status(token, "/v1/vms"), err == nil})
		}
		b.act("other", v1.ActionStart)
		ends(t, b.As("oli"), "other", func() { require.NoError(t, change("oli", v1.UserChange{Disabled: new(true)})) })
		requireAccess(http.StatusUnauthorized)
		require.NoError(t, change("oli", v1.UserChange{Disabled: new(false), Expires: new(time.Now().Add(20 * time.Second))}))
		requireAccess(http.StatusOK)
		ends(t, b.As("oli"), "other", func() { time.Sleep(time.Minute) })
		requireAccess(http.StatusUnauthorized)
		require.NoError(t, change("oli", v1.UserChange{Expires: new(time.Time)}))
		requireAccess(http.StatusOK)

		for _, c := range []v1.UserChange{{Disabled: new(true)}, {Expires: new(time.Now().Add(time.Hour))}} {
			var err error
			for _, name := range []string{"admin", "ann"} {
				err = change(name, c)
			}
			require.ErrorContains(t, err, "only administrator")
		}
	})
}

func TestRequiredTOTPComesBeforeAnythingElse(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("a"), t}
		_, err := s.As("ann").Access().ChangeUser(t.Context(), "vic", v1.UserChange{RequireTOTP: new(true)})
		require.NoError(t, err)
		browser, _ := s.login("vic", s.Passwords["vic"])
		ask := func(method, path string, in any) (int, string) {
			body, _ := json.Marshal(in)
			if in == nil {
				body = nil
			}
			status, text, _ := s.ask(browser, method, path, string(body), "Content-Type", "application/json")
			return status, text
		}
		for _, q := range [][2]string{{http.MethodGet, "/v1/vms"}, {http.MethodPost, "/v1/tokens"}, {http.MethodPost, "/v1/session/token"}} {
			status, text := ask(q[0], q[1], nil)
			require.Equal(t, http.StatusForbidden, status)
			require.Contains(t, text, "must have one-time codes")
		}
		var x v1.TOTPSecret
		_, text := ask(http.MethodPost, "/v1/session/totp", nil)
		require.NoError(t, json.Unmarshal([]byte(text), &x))
		set := func(secret string) int {
			time.Sleep(time.Minute)
			status, _ := ask(http.MethodPut, "/v1/session/totp", v1.TOTPChange{Password: s.Passwords["vic"], Secret: secret, Code: keys.TOTPCode(x.Secret, time.Now())})
			return status
		}
		require.Equal(t, http.StatusOK, set(x.Secret))
		status, _ := ask(http.MethodGet, "/v1/vms", nil)
		require.Equal(t, http.StatusOK, status)
		require.Equal(t, http.StatusForbidden, set(""))
	})
}

func TestAnOwnerGetsNothingBackThatWasTakenAway(t *testing.T) {
	for _, c := range []struct {
		taken v1.Edit
		want  string
	}{
		{v1.Edit{Op: v1.EditRemove, Key: "disks[1]"}, "main/scratch"},
		{v1.Edit{Op: v1.EditRemove, Key: "nics"}, "network lan"},
		{v1.Edit{Op: v1.EditSet, Key: "nics[0].vlan", Value: "7"}, "network lan"},
		{v1.Edit{Op: v1.EditSet, Key: "memory", Value: "8M"}, "exceeds the quota"},
		{v1.Edit{Op: v1.EditSet, Key: "nics[0].disconnected", Value: "true"}, "network lan"},
		{v1.Edit{Op: v1.EditSet, Key: "notes", Value: "nothing"}, ""},
	} {
		t.Run(c.taken.Key, func(t *testing.T) {
			onFakeClock(t, func(t *testing.T) {
				i, ctx := install(t), t.Context()
				i.Memory = 256 * mib
				s := &site{i.AddMember("a", servertest.WithTarget(targettest.NewMemory())), t}
				ann, dana := s.As("ann"), s.As("oli")
				require.NoError(t, ann.Volumes().Create(ctx, "main/web", mib))
				require.NoError(t, ann.Volumes().Create(ctx, "main/scratch", mib))
				_, err := ann.VMs().Define(ctx, v1.NewDefinition{Text: `{name: web, memory: 16M, kernel: talk, tags: lab, nics: [{network: lan}],
					disks: [{volume: main/web}, {volume: main/scratch, snapshot: false}]}`})
				require.NoError(t, err)
				s.backUp("web", "web:main/scratch")
				quota := v1.Quota{VCPUs: 1, Memory: 8 * mib, Space: 2 * mib}
				succeeds(t)(ann.Access().ChangeUser(ctx, "oli", v1.UserChange{Role: v1.RoleOwn, Tags: "lab", Quota: &quota}))
				completes(t, dana)(dana.Snapshots().Take(ctx, "web", v1.NewSnapshot{Name: "old"}))
				_, err = ann.VMs().Patch(ctx, "web", client.Any, v1.VMPatch{Edits: []v1.Edit{c.taken}})
				require.NoError(t, err)

				_, revert := finish(t, dana)(dana.Snapshots().Revert(ctx, "web", "old"))
				require.NoError(t, dana.Snapshots().Delete(ctx, "web", "old"))
				_, restore := finish(t, dana)(dana.VMs().RestoreInPlace(ctx, "web", v1.RestoreInPlace{}))
				for _, err := range []error{revert, restore} {
					if c.want == "" {
						require.NoError(t, err)
					} else {
						require.Contains(t, refused(t, http.StatusForbidden, err).Found, c.want)
					}
				}
			})
		})
	}
}

// An HA VM of that name would keep the other VM from starting when its node is back.
func TestAnOwnerCannotTakeTheNameOfAVMOnALostNode(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx, dana := t.Context(), r.Nodes[0].As("oli")
		r.defineOn("tank", "debian")
		setTags(t, r.a, "debian", "[lab]")
		require.NoError(t, r.convert("debian", true))
		quota := v1.Quota{VCPUs: 2, Memory: 24 * mib, Space: 5 * mib, Networks: "lan"}
		succeeds(t)(r.a.Access().ChangeUser(ctx, "oli", v1.UserChange{Role: v1.RoleOwn, Tags: "lab", Quota: &quota}))
		createOn(t, r.Nodes[2], "db")
		time.Sleep(5 * time.Second)
		r.Nodes[2].Fail()
		time.Sleep(time.Minute)
		_, err := finish(t, dana)(dana.VMs().ProvisionFrom(ctx, "debian", v1.Provision{Name: "db", Protect: true}))
		require.ErrorContains(t, err, "it exists already on the node c")
		completes(t, dana)(dana.VMs().ProvisionFrom(ctx, "debian", v1.Provision{Name: "web", Protect: true}))
	}, "east/1")
}

func TestAnOwnerCannotDeleteTheSnapshotsOfAnEarlierVM(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx, dana := t.Context(), r.Nodes[0].As("oli")
		r.defineOn("main", "db")
		completes(t, r.a)(r.a.Snapshots().Take(ctx, "db", v1.NewSnapshot{Name: "old"}))
		require.NoError(t, r.a.VMs().Delete(ctx, "db", client.Any))
		createOn(t, r.Nodes[0], "db", "lab")
		succeeds(t)(r.a.Access().ChangeUser(ctx, "oli", v1.UserChange{Role: v1.RoleOwn, Tags: "lab"}))
		refused(t, http.StatusForbidden, dana.Snapshots().Delete(ctx, "db", "old"))
		require.NoError(t, r.a.Snapshots().Delete(ctx, "db", "old"))
	})
}
