package store

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
	"ringo/node/inventory"
	"ringo/storage/disktest"
	"ringo/storage/ram"
	"ringo/storage/state"
)

// TestGoldenState reads a node.state disk whose record has every key.
func TestGoldenState(t *testing.T) {
	disk, err := state.Open(ram.NewBytes(disktest.GoldenImage(t, "node-state-1.gz"), false))
	require.NoError(t, err)
	s := &Store{disk: disk}
	r, err := s.read()
	require.NoError(t, err)
	require.Equal(t, "node: {state: sda}\n", r.Bundle)
	require.Equal(t, "node: {state: sda}\nvms: [{name: web, kernel: linux}]\n", r.Node)
	require.Equal(t, "sda/seal", r.Seal)
	require.NotEmpty(t, r.RotatedSeal)
	require.Equal(t, inventory.Inventory{
		Disks:  []inventory.Name{{Name: "sda", ID: "serial-a", Index: 1, Count: 2}},
		Pools:  []inventory.Pool{{Name: "main", Device: "sdb", ID: "01"}},
		Guests: []string{"sdc"},
		NICs:   []inventory.Name{{Name: "eth0", ID: "52:54:00:00:00:01", Count: 1}},
	}, r.Inventory)
	require.Equal(t, []Migration{{ID: "m1", VM: "web", Stage: InDoubt, Node: "b", Address: "192.0.2.2:7443", Volumes: []string{"main/web"}}}, s.Migrations(InDoubt))
	require.EqualValues(t, "ID", s.Identity("web"))
	require.Equal(t, "variables", string(s.NVRAM("web")))
	require.Equal(t, &Trial{"networks: [{name: lan}]\n", true, []string{"b"}}, s.Trial())

	text, err := os.ReadFile("../../api/keys/testdata/ringo-1.keys")
	require.NoError(t, err)
	ofBundle, err := keys.Parse(text)
	require.NoError(t, err)
	rotated, err := s.Keys(ofBundle)
	require.NoError(t, err)
	require.EqualValues(t, 3, rotated.Rotation.Generation)

	d, err := s.Access(rotated)
	require.NoError(t, err)
	require.Equal(t, []keys.User{
		{Name: "ann", Role: "operate", Password: "hash", ID: "1", Tags: []string{"web"}, TOTP: "secret", Changed: keys.Stamps{Added: 1, Password: 2}},
		{Name: "bob", Role: "admin", ID: "2", Removed: true},
	}, d.Users)
	require.Len(t, d.Tokens, 1)
	require.True(t, d.Token("t1").Revoked)
	require.Equal(t, 2030, d.Token("t1").Expires.Year())
	require.Equal(t, []keys.Certificate{{Name: "host", PEM: "pem", Changed: 4}}, d.Certificates)
}
