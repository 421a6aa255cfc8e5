package server_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/errcode"
	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/internal/release"
)

// grant puts a user into a new group with a new custom role. Both have the given name.
func (s *site) grant(user, name string, rights, tags v1.Names) {
	s.t.Helper()
	access := s.As("ann").Access()
	_, err := access.PutRole(s.t.Context(), name, v1.RoleDefinition{Rights: rights})
	require.NoError(s.t, err)
	_, err = access.AddGroup(s.t.Context(), v1.Group{Name: name, Role: name, Tags: tags, Members: v1.NamesOf(user)})
	require.NoError(s.t, err)
}

func (s *site) post(user, path string, body any) error {
	return s.As(user).Do(s.t.Context(), http.MethodPost, path, client.Any, body, nil)
}

func TestAGroupGivesItsRoleOnlyForItsVMs(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		all, ctx := threeMembers(t, install(t)), t.Context()
		a, c := all["a"], all["c"]
		a.tag("other", "shop")
		const other, demo = "/v1/nodes/a/vms/other/", "/v1/nodes/a/vms/demo/"
		browser, _ := c.login("vic", c.Passwords["vic"])
		power := func(path string) int { return c.statusOf(browser, http.MethodPost, path, "", "If-Match", "*") }
		require.Equal(t, http.StatusForbidden, power(other+"start"))

		all["b"].grant("vic", "night", "power", "shop")
		require.Equal(t, http.StatusOK, power(other+"start"), "the open session has the right, also through another node")
		require.Equal(t, http.StatusForbidden, power(demo+"start"), "vic sees all VMs, and operates only some")
		require.Contains(t, c.read(browser, "/v1/nodes/a/vms"), `"demo"`)
		require.Contains(t, c.read(browser, "/v1/session"), `"groups":["night"],"rights":["power"]`)
		e := refused(t, http.StatusForbidden, a.post("vic", "/v1/vms/other/snapshots", v1.NewSnapshot{Name: "x"}))
		require.Contains(t, e.Found, "lacks the right snapshot")

		full, viewing := a.token("vic", v1.NewToken{}), a.token("vic", v1.NewToken{Role: v1.RoleView})
		byToken := func(token v1.Token) int {
			return a.statusOf(a.browser(), http.MethodPost, other+"reset", "", "If-Match", "*", "Authorization", "Bearer "+token.Token)
		}
		require.Equal(t, http.StatusOK, byToken(full))
		require.Equal(t, http.StatusForbidden, byToken(viewing))
		_, err := a.As("vic").Node().NewToken(ctx, v1.NewToken{Role: v1.RoleAdminister})
		refused(t, http.StatusForbidden, err)

		access := all["b"].As("ann").Access()
		ends(t, a.As("vic"), "other", func() { succeeds(t)(access.PutRole(ctx, "night", v1.RoleDefinition{Rights: "power,console"})) })
		ends(t, a.As("vic"), "other", func() { a.tag("other", "office") })
		a.tag("other", "shop")
		ends(t, a.As("vic"), "other", func() { succeeds(t)(access.ChangeGroup(ctx, "night", v1.GroupChange{Remove: "vic"})) })
		require.Equal(t, http.StatusForbidden, power(other+"stop"))
		require.Equal(t, http.StatusForbidden, byToken(full))

		audit, err := access.Audit(ctx, v1.AuditQuery{})
		require.NoError(t, err)
		text, _ := json.Marshal(audit)
		require.Contains(t, string(text), `remove=[\"vic\"]`)
	})
}

// Each right opens its own operations, and no other that the role view lacks.
func TestEachRightOpensOnlyItsOperations(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).AddStateful("a"), t}
		s.tag("other", "shop")
		succeeds(t)(s.As("ann").Access().ChangeUser(t.Context(), "vic", v1.UserChange{Role: v1.RoleNone}))
		browser, _ := s.login("vic", s.Passwords["vic"])
		require.Contains(t, s.read(browser, "/v1/session"), `"role":"none"`)
		require.Equal(t, http.StatusForbidden, s.statusOf(browser, http.MethodGet, "/v1/health", ""))

		var api struct {
			Paths map[string]map[string]struct {
				Role  string `json:"x-ringo-role"`
				Right string `json:"x-ringo-right"`
			}
		}
		require.NoError(t, json.Unmarshal([]byte(s.read(browser, "/v1/openapi.json")), &api))
		for _, right := range keys.AllRights() {
			var tags v1.Names
			if right.Role == v1.RoleOwn {
				tags = "shop"
			}
			s.grant("vic", right.Name, v1.NamesOf(right.Name), tags)
			opened := 0
			for path, methods := range api.Paths {
				for method, op := range methods {
					if keys.Allows(v1.RoleView, op.Role) && op.Role != v1.RoleExport || path == "/v1/directory" {
						continue
					}
					// An invalid body ends the request right after the check of the rights.
					target := strings.NewReplacer("{name}", "other", "{id}", "x").Replace(path)
					status, answer, _ := s.ask(browser, strings.ToUpper(method), target, "[")
					require.Equal(t, op.Right != right.Name, status == http.StatusForbidden && strings.Contains(answer, "vic lacks the r"), "%s: %s %s: %s", right.Name, method, path, answer)
					if op.Right == right.Name {
						require.Equal(t, right.Role, op.Role, path)
						opened++
					}
				}
			}
			require.NotZero(t, opened, right.Name)
			succeeds(t)(s.As("ann").Access().RemoveGroup(t.Context(), right.Name))
		}
	})
}

func TestNobodyGrantsARightThatTheyLack(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s, ctx := &site{install(t).AddStateful("a"), t}, t.Context()
		s.grant("vic", "desk", "users", "")
		s.grant("vic", "shop", "power,create", "shop")
		s.grant("oli", "auditors", "audit", "")
		desk := s.As("vic").Access()
		refuses := func(_ v1.AccessChange, err error) {
			t.Helper()
			refused(t, http.StatusForbidden, err)
		}

		succeeds(t)(desk.AddUser(ctx, v1.NewUser{Name: "tom", Role: v1.RoleView}))
		succeeds(t)(desk.PutRole(ctx, "starter", v1.RoleDefinition{Rights: "power"}))
		succeeds(t)(desk.AddGroup(ctx, v1.Group{Name: "starters", Role: "starter", Tags: "shop", Members: "tom"}))

		refuses(desk.ChangeGroup(ctx, "starters", v1.GroupChange{AllVMs: true}))
		refuses(desk.ChangeGroup(ctx, "starters", v1.GroupChange{Role: v1.RoleOperate}))
		refuses(desk.ChangeGroup(ctx, "auditors", v1.GroupChange{Add: "vic"}))
		refuses(desk.RemoveGroup(ctx, "auditors"))
		refuses(desk.PutRole(ctx, "starter", v1.RoleDefinition{Rights: "power,console"}))
		refuses(desk.PutRole(ctx, "desk", v1.RoleDefinition{Rights: "users,power"})) // vic has that only for some VMs
		refuses(desk.AddUser(ctx, v1.NewUser{Name: "root", Role: v1.RoleAdminister}))
		refuses(desk.ChangeUser(ctx, "vic", v1.UserChange{Role: v1.RoleOperate}))
		refuses(desk.ChangeUser(ctx, "ann", v1.UserChange{NewPassword: true}))
		refuses(desk.RemoveUser(ctx, "oli"))
		refuses(desk.ChangeUser(ctx, "vic", v1.UserChange{Role: v1.RoleNone, Quota: &v1.Quota{VCPUs: 1, Memory: 1, Space: 1}}))

		s.Boot(nil)
		groups, err := s.As("ann").Access().Groups(ctx)
		require.NoError(t, err)
		require.Contains(t, groups, v1.Group{Name: "starters", Role: "starter", Tags: "shop", Members: "tom"}, "after a restart")
		var saved keys.Saved
		require.NoError(t, json.Unmarshal(fetch[v1.SavedUsers](t, s.As("ann"), "/v1/saved-users").Saved, &saved))
		require.Len(t, saved.OfNodes().ActiveGroups(), len(groups), "in a backup")
	})
}

func TestBadGroupsAndRolesNameTheirField(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s, ctx := &site{install(t).Add("a"), t}, t.Context()
		s.grant("vic", "night", "power", "shop")
		access := s.As("ann").Access()
		for want, g := range map[string]v1.Group{
			"name: ":                       {Name: "a b", Role: "view"},
			"role: there is no role":       {Name: "x", Role: "export"},
			"members: there is no local":   {Name: "x", Role: "view", Members: "corp/ann"},
			"tags: the role own needs":     {Name: "x", Role: "own"},
			"tags: the role administer ca": {Name: "x", Role: "administer", Tags: "shop"},
			"there is a group night":       {Name: "night", Role: "view"},
		} {
			_, err := access.AddGroup(ctx, g)
			require.ErrorContains(t, err, want)
		}
		for want, rights := range map[string]v1.Names{
			"rights: found the right":            "fly",
			"rights: give at least one":          "",
			"put them into two roles":            "create,users",
			"they do not suit the group night: ": "audit",
		} {
			_, err := access.PutRole(ctx, "night", v1.RoleDefinition{Rights: rights})
			require.ErrorContains(t, err, want)
		}
		_, err := access.PutRole(ctx, "Operate", v1.RoleDefinition{Rights: "power"})
		require.ErrorContains(t, err, "built-in")
		_, err = access.RemoveRole(ctx, "night")
		require.Equal(t, errcode.InUse, v1.CodeOf(err))
	})
}

func TestTheRightToMigrateStaysInTheCluster(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		a := threeMembers(t, install(t))["a"]
		a.grant("vic", "mover", "migrate", "")
		a.runHAVM("web", 8*mib, v1.Protect{})
		to := map[bool]string{true: "b", false: "a"}[a.vm("web").Node == "a"]
		refused(t, http.StatusForbidden, a.post("vic", "/v1/vms/web/move", v1.Move{To: a.Address}))
		refused(t, http.StatusForbidden, a.post("vic", "/v1/vms/web/move", v1.Move{To: to, Networks: "lan"}))
		task, err := a.As("vic").VMs().Migrate(t.Context(), "web", client.Any, v1.Move{To: to})
		require.NoError(t, err)
		require.NoError(t, a.As("vic").Wait(t.Context(), task.ID, nil))
		require.Equal(t, "vic", task.User)
	})
}

// Release 0.4 would drop all of these, so the way back would lose them.
func TestWhatCameWithLevel05WaitsForIt(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i := install(t)
		i.Level = release.Level04
		s := &site{i.AddStateful("a"), t}
		for _, err := range []error{
			s.post("ann", "/v1/groups", v1.Group{Name: "x", Role: v1.RoleView}),
			s.do(http.MethodPut, "/v1/roles/x", v1.RoleDefinition{Rights: "power"}, nil),
			s.post("ann", "/v1/users", v1.NewUser{Name: "x", Role: v1.RoleNone}),
			s.do(http.MethodPatch, "/v1/users/vic", v1.UserChange{Role: v1.RoleNone}, nil),
			s.post("ann", "/v1/certificate-request", v1.NewCertificateRequest{Hosts: []string{"a.example.org"}}),
			s.post("ann", "/v1/networks/lan/rename", v1.NetworkRename{Name: "office"}),
			s.edit("name: a,", "name: a, banner: Hello,"),
			s.edit("name: a,", "name: a, migration-rate: 10M,"),
		} {
			require.Equal(t, errcode.EarlierVersion, v1.CodeOf(err), "%v", err)
		}
	})
}
