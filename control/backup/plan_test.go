package backup

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func planOf(t *testing.T, name, definition string, disks ...Disk) (*Backup, *Plan) {
	t.Helper()
	text, err := (&Backup{Name: "web", VM: &VM{Definition: definition, Disks: disks}}).encode()
	require.NoError(t, err)
	b, err := Parse("backups/web/1.json", text)
	require.NoError(t, err)
	p, err := NewPlan(b, Target{Name: name, Pools: []string{"main", "tank"}, Volumes: []string{"main/iso"}, Switches: []string{"lan"}})
	require.NoError(t, err)
	return b, p
}

func TestBootOrderFollowsItsDisks(t *testing.T) {
	const disks = "disks: [{san: array/1}, {volume: main/system}, {volume: main/data}]\nboot-order: "
	for order, want := range map[string]string{
		"[disk1, cdrom, disk0]": "boot-order: disk0, cdrom\n",
		"Disk2, disk":           "boot-order: disk1, disk\n",
		"[disk0]":               "",
	} {
		_, p := planOf(t, "web", disks+order, Disk{Number: 1}, Disk{Number: 2})
		require.Equal(t, "disks: [{volume: main/system}, {volume: main/data}]\n"+want+"name: web\n", p.Text)
	}
}

func TestVolumesGetTheirOwnDisks(t *testing.T) {
	b, p := planOf(t, "web", "disks: [{volume: main/a}, {volume: main/b}]", Disk{Number: 1}, Disk{Number: 0})
	require.Equal(t, []any{"main/a", 0}, []any{p.Volumes[0].Name, b.VM.Disks[0].Number})
}

func TestPlanReadsAsTheNodeDoes(t *testing.T) {
	_, p := planOf(t, "db", "cloud-init.hostname: web\ndisks: [{volume: “main/web-0”}]\ncdroms: [{volume: ' main/iso'}]\nnics: [{network: “lan”}]", Disk{})
	require.Equal(t, "disks: [{volume: main/db-0, serial: web-0}]\ncdroms: [{volume: ' main/iso'}]\nnics: [{network: lan}]\nname: db\nautostart: false\n", p.Text)
}

func TestARestoredDiskKeepsItsSerialNumber(t *testing.T) {
	for disk, want := range map[string]string{
		"disks: [{volume: main/web-0}]":                     "{volume: main/db-0, serial: web-0}",
		"disks: [{volume: main/web-with-a-very-long-tail}]": "serial: web-with-a-very-long}",
		"disks: [{volume: main/web-0, serial: own}]":        "{volume: main/db-0, serial: own}",
		// These follow from the VM's UUID.
		"disks: [{volume: main/web-0, bus: SATA}]":   "{volume: main/db-0, bus: SATA}",
		"os: windows\ndisks: [{volume: main/web-0}]": "{volume: main/db-0}",
	} {
		_, p := planOf(t, "db", disk, Disk{})
		require.Contains(t, p.Text, want)
	}
}

func TestCDOfAnUnknownShareIsEjected(t *testing.T) {
	b := &Backup{Name: "web", VM: &VM{Definition: "cdroms: [{share: nas/a.iso}, {share: old/a.iso}]"}}
	p, err := NewPlan(b, Target{Name: "web", Shares: []string{"nas"}})
	require.NoError(t, err)
	require.Contains(t, p.Text, "cdroms: [{share: nas/a.iso}, {}]")
	require.Contains(t, p.Notes, "CD drive 1 is empty, since there is no share old")
}

func TestLongVolumeNameIsReplaced(t *testing.T) {
	_, p := planOf(t, "db", "disks: [{volume: main/"+strings.Repeat("x", 63)+"}]", Disk{})
	require.Equal(t, "main/db-disk0", p.Volumes[0].Name)
}

func TestANetworkThatIsAVLANReplacesThoseOfTheNIC(t *testing.T) {
	b := &Backup{Name: "web", VM: &VM{Definition: "nics: [{network: dmz, vlan: 7, trunk: [8]}, {network: dmz, vlan: 40}]"}}
	target := Target{Name: "web", Switches: []string{"dmz"}, VLANs: map[string]int{"dmz": 40}}
	_, err := NewPlan(b, target)
	require.ErrorContains(t, err, "NIC 0 had other VLANs than the network dmz")
	target.Networks = map[string]string{"dmz": "dmz"}
	p, err := NewPlan(b, target)
	require.NoError(t, err)
	require.Contains(t, p.Text, "[{network: dmz}, {network: dmz, vlan: 40}]")
	require.Len(t, p.Notes, 1)
}

func TestABackupFindsItsNetworkAfterARename(t *testing.T) {
	b := &Backup{Name: "web", VM: &VM{Definition: "nics: [{network: lab}]"}}
	target := Target{Name: "web"}
	target.AddNetwork("test", []string{"lab"})
	p, err := NewPlan(b, target)
	require.NoError(t, err)
	require.Contains(t, p.Text, "[{network: test}]")
	require.Equal(t, []string{"NIC 0 is in the network test, which was called lab"}, p.Notes)
}
