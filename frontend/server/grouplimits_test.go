package server_test

import (
	"encoding/json"
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
)

// These operations were once open only to roles that may read the secrets of guests.
func TestNoAnswerGivesACustomRoleTheSecretsOfAGuest(t *testing.T) {
	onOwnedLab(t, func(t *testing.T, l *ownedLab) {
		ctx, vms := t.Context(), l.dana.VMs()
		const keys = "cdroms: [{}], cloud-init: {user-data: SECRET}"
		l.defineOwned("web", "", keys)
		l.defineOwned("debian", "", keys)
		l.setKey("debian", "template", "true")
		textOf := func(answer any, err error) string {
			t.Helper()
			require.NoError(t, err)
			text, _ := json.Marshal(answer)
			return string(text)
		}
		require.Contains(t, textOf(vms.Eject(ctx, "web", client.Any, 0)), "SECRET", "an owner reads them")

		succeeds(t)(l.ann.Access().ChangeUser(ctx, "oli", v1.UserChange{Role: v1.RoleNone}))
		l.grant("oli", "night", "power,media,create", "lab")
		assert.NotContains(t, textOf(vms.Act(ctx, "web", client.Any, v1.ActionStart)), "SECRET")
		assert.NotContains(t, textOf(vms.Eject(ctx, "web", client.Any, 0)), "SECRET")
		assert.NotContains(t, textOf(vms.CheckProvisionFrom(ctx, "debian", v1.Provision{Name: "db"})), "SECRET")
	})
}

func TestAQuotaCountsTheOwnedVMsWhicheverRightARequestNeeds(t *testing.T) {
	onOwnedLab(t, func(t *testing.T, l *ownedLab) {
		ctx := t.Context()
		for name, tag := range map[string]string{"web": "lab", "db": "shop", "mail": "office"} {
			l.defineOwned(name, "", "")
			l.setKey(name, "tags", tag)
		}
		l.setKey("db", "memory", "20M")
		succeeds(t)(l.ann.Access().ChangeUser(ctx, "oli", v1.UserChange{Role: v1.RoleNone}))
		l.grant("oli", "makers", "create", "lab")
		l.grant("oli", "cleaners", "delete", "shop")
		l.grant("oli", "growers", "resize", "lab,office")
		grow := func(vm string, size uint64) error {
			_, err := l.dana.VMs().ResizeMemory(ctx, vm, client.Any, size)
			return err
		}

		usage, err := l.dana.Access().Quota(ctx)
		require.NoError(t, err)
		assert.EqualValues(t, 28*mib, usage.Used.Memory)
		assert.ErrorContains(t, grow("web", 16*mib), "4M of 32M are left")
		assert.NotContains(t, grow("mail", 64*mib).Error(), "quota", "oli does not own it, and it is off")
	})
}

// A second user without a quota would be the way around the own one.
func TestNobodyPassesOnWhatTheirQuotaLimits(t *testing.T) {
	onOwnedLab(t, func(t *testing.T, l *ownedLab) {
		ctx, desk := t.Context(), l.dana.Access()
		l.grant("oli", "desk", "users", "")
		succeeds(t)(desk.AddUser(ctx, v1.NewUser{Name: "tom", Role: v1.RoleView}))
		_, err := desk.AddUser(ctx, v1.NewUser{Name: "twin", Role: v1.RoleOwn, Tags: "lab"})
		refused(t, http.StatusForbidden, err)
	})
}

// The tag blog only lets another team clone the template. Its firewall group is for that team's VMs.
func TestACloneDoesNotGetTheFirewallOfAnotherGroup(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := withOwner(t, "shop", "blog", "shop")
		ann, oli, ctx := s.As("ann"), s.As("oli"), t.Context()
		succeeds(t)(ann.Access().AddGroup(ctx, v1.Group{Name: "bloggers", Role: v1.RoleOwn, Tags: "blog"}))
		defineText(t, ann, "debian", "tags: [blog, shop], nics: [{network: lan}]")
		_, err := ann.VMs().Convert(ctx, "debian", client.Any, true)
		require.NoError(t, err)
		completes(t, oli)(oli.VMs().ProvisionFrom(ctx, "debian", v1.Provision{Name: "web"}))
		require.Equal(t, []string{"shop"}, s.groupsOf("web"))
	})
}
