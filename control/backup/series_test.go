package backup

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

// renamedAndReplaced returns the backups of a folder in the order of List. The VM A was web before it had an ID, and
// is shop now. Another web came before it, and the VM B is web now.
func renamedAndReplaced() (all []*Backup) {
	a := v1.VMIdentity{ID: "A", Claim: v1.VMClaim{Name: "web", UUID: "a"}}
	for day, b := range []*Backup{
		{Name: "web", VM: &VM{UUID: "earlier"}},
		{Name: "web", VM: &VM{UUID: "a"}},
		{Name: "web", VM: &VM{UUID: "a", VMIdentity: a}},
		{Name: "shop", VM: &VM{UUID: "a", VMIdentity: a}},
		{Name: "web", VM: &VM{UUID: "a", ID: "B"}},
	} {
		b.ID, b.Made = fmt.Sprint(b.Name, "/", day), time.Date(2000, 1, 1+day, 0, 0, 0, 0, time.UTC)
		all = append(all, b)
	}
	Sort(all)
	return all
}

func listed(all []*Backup) (ids []string) {
	for _, b := range all {
		ids = append(ids, b.ID)
	}
	return ids
}

func TestRetentionCountsByVM(t *testing.T) {
	require.Equal(t, []string{"web/1", "web/2"}, listed(Retention{Last: 1}.Expired(renamedAndReplaced(), time.UTC)))
}

func TestANameStandsForTheVMThatLastWentByIt(t *testing.T) {
	all := renamedAndReplaced()
	require.Equal(t, []string{"web/1", "web/2", "shop/3"}, listed(Named(all, "shop")))
	require.Equal(t, []string{"web/0", "web/4"}, listed(Named(all, "web")))
	onlyA := Named(all, "shop")
	require.Equal(t, onlyA, Named(onlyA, "web"), "no other VM has the former name")
}

func TestAClaimWithoutAUUIDMeansTheDerivedOne(t *testing.T) {
	claim := v1.VMClaim{Name: "web"}
	require.True(t, Claims(claim, "web", DerivedUUID("web")))
	require.False(t, Claims(claim, "web", randomUUID()))
	require.False(t, Claims(v1.VMClaim{}, "", DerivedUUID("")))
	require.True(t, MayBeDerived(DerivedUUID("web")))
	require.False(t, MayBeDerived(randomUUID()))
}

func TestAnotherVMWithTheMACAddressMakesTheRestoreACopy(t *testing.T) {
	const mac = "02:00:00:00:00:0a"
	b := &Backup{Name: "web", VM: &VM{Definition: "nics: [{network: lan}]", UUID: randomUUID(), MACs: []string{mac}}}
	other := v1.VM{Name: "other", Definition: v1.Definition{NICs: []v1.DefinedNIC{{MAC: mac}}}}
	p, err := NewPlan(b, Target{Name: "web", Switches: []string{"lan"}, VMs: []v1.VM{other}})
	require.NoError(t, err)
	require.NotContains(t, p.Text, mac)
	require.NotContains(t, p.Text, b.VM.UUID)
	require.Zero(t, p.Identity)
}

func TestARestoreInPlaceKeepsTheInstanceOfCloudInit(t *testing.T) {
	identity := v1.VMIdentity{ID: "A"}
	for definition, want := range map[string]string{
		"cloud-init: {user: ann}":            "instance-name: web",
		"cloud-init.user: ann":               "cloud-init.instance-name: web",
		"cloud-init: {instance-name: first}": "{instance-name: first}",
	} {
		b := &Backup{Name: "web", VM: &VM{VMIdentity: identity, Definition: definition}}
		p, err := NewPlan(b, Target{Name: "shop", Replace: true, VMs: []v1.VM{{Name: "shop", ID: "A"}}})
		require.NoError(t, err)
		require.Contains(t, p.Text, want)
	}
}
