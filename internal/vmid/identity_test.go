package vmid_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/internal/vmid"
)

const (
	first  = vmid.ID("AAAAAAAAAAAAAAAAAAAAAAAAAA")
	second = vmid.ID("BBBBBBBBBBBBBBBBBBBBBBBBBB")
)

var then = time.Unix(1800000000, 0)

func TestTheStoredForm(t *testing.T) {
	x := vmid.Identity("").Assign(first, "web", "0A-1", then).Renamed("web", "www").Renamed("www", "shop")
	x = x.Adopting(vmid.Label{Name: "shop"})
	require.EqualValues(t, "id="+first+" claim=web uuid=0a-1 at=1800000000 former=web,www adopted=shop:", x)
	require.Equal(t, vmid.Claim{Name: "web", UUID: "0a-1", Time: then}, x.Claim())
	require.Equal(t, []string{"shop", "www", "web"}, x.Names("shop"))
	require.Equal(t, []string{"www", "shop"}, x.Renamed("shop", "web").Former(), "a name is listed once")
	require.Contains(t, (x+" later=1").Renamed("shop", "store"), "later=1")
}

func TestAMarkBecomesTheID(t *testing.T) {
	x := vmid.Identity(second).Assign(first, "web", "", then)
	require.Equal(t, second, x.ID())
	require.Equal(t, vmid.Identity(second), x.Mark("web"))
	require.Equal(t, x, x.Assign(first, "other", "", then), "an ID never changes")
	require.True(t, vmid.New().Valid())
	require.True(t, vmid.Derive("a", "b").Valid())
	require.NotEqual(t, vmid.Derive("a", "bc"), vmid.Derive("ab", "c"))
}

func TestWhoOwnsASnapshot(t *testing.T) {
	unmarked := vmid.Label{Name: "web"}
	marked := vmid.Label{Name: "web", Identity: string(second)}
	ofFirst := vmid.Label{Name: "web", Identity: string(first), IsID: true}
	ofSecond := vmid.Label{Name: "web", Identity: string(second), IsID: true}
	for name, c := range map[string]struct {
		identity vmid.Identity
		owns     []vmid.Label
	}{
		"a new VM":                    {first.Identity(), []vmid.Label{ofFirst}},
		"an old VM without a mark":    {vmid.Identity("").Assign(first, "web", "", then), []vmid.Label{unmarked, marked, ofFirst}},
		"an old VM with a mark":       {vmid.Identity(second).Assign(first, "web", "", then), []vmid.Label{marked, ofSecond}},
		"an old VM of another name":   {vmid.Identity("").Assign(first, "db", "", then).Renamed("db", "web"), []vmid.Label{ofFirst}},
		"a new VM that adopts":        {first.Identity().Adopting(unmarked), []vmid.Label{unmarked, ofFirst}},
		"a VM of release 0.4, marked": {vmid.Identity(second), []vmid.Label{marked, ofSecond}},
	} {
		var owned []vmid.Label
		for _, l := range []vmid.Label{unmarked, marked, ofFirst, ofSecond} {
			if c.identity.Owns(l) {
				owned = append(owned, l)
			}
		}
		require.Equal(t, c.owns, owned, name)
	}
}

func TestTwins(t *testing.T) {
	old := func(id vmid.ID, uuid string) vmid.Identity { return vmid.Identity("").Assign(id, "db", uuid, then) }
	require.True(t, vmid.MayBeTwins("db", "", "db", first.Identity()))
	require.True(t, vmid.MayBeTwins("db", first.Identity(), "orders", first.Identity()))
	require.False(t, vmid.MayBeTwins("db", first.Identity(), "db", second.Identity()))
	require.True(t, vmid.MayBeTwins("db", old(first, "1"), "db", old(second, "1")))
	require.False(t, vmid.MayBeTwins("db", old(first, "1"), "db", old(second, "2")))
	require.False(t, vmid.MayBeTwins("db2", old(first, "1").Renamed("db", "db2"), "db", old(second, "1")))
}

func TestAShortenedIdentityKeepsTheNewestNames(t *testing.T) {
	x, name := vmid.Identity("").Assign(first, "web", "", then), "web"
	for _, letter := range "abcdefgh" {
		next := strings.Repeat(string(letter), 60)
		x, name = x.Renamed(name, next), next
	}
	short := x.Shortened(200)
	require.LessOrEqual(t, len(short), 200)
	require.Equal(t, x.Former()[6:], short.Former())
	require.Equal(t, x.Claim(), short.Claim())
}
