package keys_test

import (
	_ "embed"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
	"ringo/api/v1"
)

//go:embed testdata/groups-1.json
var goldenGroups []byte

func withGroups(t *testing.T) (d keys.Directory) {
	require.NoError(t, json.Unmarshal(goldenGroups, &d))
	return d
}

func TestGroupsKeepTheirFormat(t *testing.T) {
	d := withGroups(t)
	otto := d.Access(d.User("otto"))
	require.Equal(t, []string{"power", "console"}, otto.For([]string{"shop"}).Names())
	require.Zero(t, otto.For([]string{"office"}))
	require.Empty(t, d.GroupsOf(d.User("rita")))
	text, err := json.Marshal(d)
	require.NoError(t, err)
	require.Equal(t, string(goldenGroups), string(text))
}

func TestGrantsAreNeverMixed(t *testing.T) {
	a := append(keys.AccessOfRole(v1.RoleView, nil), keys.AccessOfRole(v1.RoleOperate, []string{"shop"})...)
	require.Equal(t, v1.RoleOperate, a.For([]string{"x", "shop"}).Role())
	require.Equal(t, v1.RoleView, a.For([]string{"office"}).Role())
	require.Equal(t, v1.RoleView, a.Throughout(nil).Role())
	require.Equal(t, v1.RoleView, a.Throughout([]string{"shop", "office"}).Role())
	require.NotZero(t, a.Lacks(keys.AccessOfRole(v1.RoleOperate, nil)))
	require.Zero(t, a.Lacks(keys.AccessOfRole(v1.RoleOperate, []string{"shop"})))
	require.Equal(t, v1.RoleOperate, keys.AccessOfRole(v1.RoleAdminister, nil).Limit(v1.RoleOwn).All().Role(), "an owner needs tags")
}

func TestConcurrentChangesOfAGroupMerge(t *testing.T) {
	d := withGroups(t)
	here, there := *d.Group("shift"), *d.Group("shift")
	here.SetMember(d.User("otto"), false)
	there.SetMember(d.User("rita"), true)
	there.Set(v1.RoleOperate, nil, "")
	one, other := keys.Directory{Groups: []keys.Group{here}}, keys.Directory{Groups: []keys.Group{there}}
	merged := d.Merge(one).Merge(other)
	require.Equal(t, merged, d.Merge(other).Merge(one))
	require.Equal(t, v1.Group{Name: "shift", Role: v1.RoleOperate, Members: "rita"}, merged.DescribeGroup(merged.Group("shift")))
	require.Nil(t, d.Merge(d.GroupRemoval("shift")).Merge(other).Group("shift"), "a removal wins")

	// Each of two changes is valid alone. Together they would give an administrator's right for some VMs.
	widened := d.Merge(d.WithCustomRole(keys.CustomRole{Name: "night", Rights: []string{"users"}}))
	require.False(t, widened.Access(d.User("otto")).All().Has(keys.RightUsers))
}

func TestANewUserOfTheSameNameIsInNoGroup(t *testing.T) {
	d := withGroups(t)
	again, err := keys.NewUser("otto", v1.RoleNone, nil, "")
	require.NoError(t, err)
	d = d.Merge(d.Removal("otto")).Merge(keys.Directory{Users: []keys.User{again}})
	require.Empty(t, d.GroupsOf(d.User("otto")))
	require.Len(t, d.Pruned(time.Now()).Groups[0].Members, 1)
}

func TestEarlierReleasesSkipAUserWithoutARole(t *testing.T) {
	dir := t.TempDir()
	f, err := keys.Create(dir)
	require.NoError(t, err)
	_, err = f.AddUser("otto", v1.RoleNone)
	require.NoError(t, err)
	f, err = keys.Open(dir)
	require.NoError(t, err)
	n, err := f.Node("a")
	require.NoError(t, err)
	text, err := n.Encode()
	require.NoError(t, err)
	known, _, found := strings.Cut(string(text), `"group-users"`)
	require.True(t, found)
	require.NotContains(t, known, "otto")
	n, err = keys.Parse(text)
	require.NoError(t, err)
	require.Equal(t, v1.RoleNone, n.User("otto").Role)
}
