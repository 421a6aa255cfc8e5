package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/frontend/server/servertest"
)

// TestUsersComeBackFromABackup: the nodes are lost, and the copy of the key folder is old.
func TestUsersComeBackFromABackup(t *testing.T) {
	for _, secrets := range []bool{false, true} {
		i, ctx := servertest.Install(t), t.Context()
		a := i.AddMember("a")
		require.NoError(t, i.Keys.WriteUser("ann", i.Keys.Path))
		old, dir := filepath.Join(t.TempDir(), "keys"), t.TempDir()
		require.NoError(t, os.CopyFS(old, os.DirFS(i.Keys.Path)))
		t.Setenv("RINGO_CONFIG", i.Keys.Path)
		t.Setenv("RINGO_NODE", "a="+a.Address)
		t.Setenv("RINGO_TOKEN", "")
		ok(t, "cluster", "create", "office")
		ok(t, "net", "create", "lab")
		_, err := a.As("ann").Access().AddUser(ctx, v1.NewUser{Name: "otto", Role: v1.RoleOperate, Tags: "shop"})
		require.NoError(t, err)
		_, err = a.As("ann").Access().RemoveUser(ctx, "vic")
		require.NoError(t, err)
		kept, leaked := ok(t, "token", "create", "kept"), ok(t, "token", "create", "leaked", "--days", "5")
		ok(t, "token", "revoke", "leaked")
		args := []string{"backup", "create", dir, "--settings-only"}
		if secrets {
			args = append(args, "--with-secrets")
		}
		ok(t, args...)
		out := filepath.Join(t.TempDir(), "out")
		require.Regexp(t, `(?s)cluster apply -f .*user import .*users.json\n$`, ok(t, "backup", "restore", dir, "_settings", "--into", out))
		require.Equal(t, secrets, strings.Contains(string(read(t, filepath.Join(out, "users.json"))), i.Keys.Users()[0].Password))

		a.Close()
		i.Keys, err = keys.Open(old)
		require.NoError(t, err)
		b := i.AddMember("b")
		t.Setenv("RINGO_CONFIG", old)
		t.Setenv("RINGO_NODE", "b="+b.Address)
		said := ok(t, "user", "import", filepath.Join(out, "users.json"))
		require.Equal(t, map[bool]string{false: "otto: cannot log in by password yet; run: ringoctl user password otto\n"}[secrets], said)
		users, err := b.As("ann").Access().Users(ctx)
		require.NoError(t, err)
		require.Equal(t, []v1.User{{Name: "ann", Role: v1.RoleAdminister}, {Name: "oli", Role: v1.RoleOperate}, {Name: "otto", Role: v1.RoleOperate, Tags: "shop"}}, users)
		for token, want := range map[string]int{kept: exitOK, leaked: exitForbidden} {
			t.Setenv("RINGO_TOKEN", strings.TrimSpace(token))
			require.Equal(t, want, first(call("vm", "list")))
		}
	}
}
