package server

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/control/user/users"
	"ringo/frontend/server/auth"
	"ringo/node/errdefs"
)

var shopUser = users.User{Name: "oli", ID: "1", Tags: []string{"shop"}}

func TestFiltersLeaveOutTheVMsOfOtherTags(t *testing.T) {
	n := nodeFor(shopUser, v1.Node{Health: v1.Health{Problems: []string{"VM mail has crashed"}}})
	require.Empty(t, n.Health.Problems)

	c := clusterFor(shopUser, v1.Cluster{
		VMs:   []v1.ClusterVM{decoded[v1.ClusterVM]([]byte(`{"name": "web", "tags": ["shop"]}`)), decoded[v1.ClusterVM]([]byte(`{"name": "mail"}`))},
		Moves: []v1.Moving{{VM: "mail"}, {VM: "web"}},
	})
	require.Equal(t, []v1.Moving{{VM: "web"}}, c.Moves)

	f := eventFilter{user: shopUser, sent: map[string]bool{"web": true}}
	_, data := f.apply(v1.EventLoad, encoded(v1.Loads{VMs: map[string]v1.Load{"web": {}, "mail": {}}}))
	require.Equal(t, map[string]v1.Load{"web": {}}, decoded[v1.Loads](data).VMs)
	for task, seen := range map[[2]string]bool{{"oli", "1"}: true, {"oli", "2"}: false, {"ann", "1"}: false} {
		name, _ := f.apply(v1.EventTask, encoded(v1.Task{User: task[0], UserID: task[1]}))
		require.Equal(t, seen, name != "", task)
	}
}

func TestErrorListsNoVMsForAUserWithTags(t *testing.T) {
	err := errdefs.WithOtherVMs(fmt.Errorf("%w: %q", errdefs.ErrNoVM, "web"), func() string { return "there are: mail" })
	require.Equal(t, `no such VM: "web"`, errorFor(&auth.Identity{User: shopUser}, err).Found)
}

func TestDirectoryUserSeesOwnTasksOfVMsWithItsTags(t *testing.T) {
	ann := users.User{Name: "corp/ann", Tags: []string{"web"}}
	tagsOf := func(t v1.Task) []string { return []string{t.VM} }
	require.True(t, seesTask(ann, v1.Task{User: ann.Name, VM: "web"}, tagsOf))
	require.False(t, seesTask(ann, v1.Task{User: ann.Name, VM: "db"}, tagsOf))
	require.False(t, seesTask(ann, v1.Task{User: "corp/vic", VM: "web"}, tagsOf))
}
