package backup

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func definitionOf(volumes string) string {
	text := "name: mail\ndisks:\n"
	for _, v := range strings.Fields(volumes) {
		text += "- volume: " + v + "\n"
	}
	return text
}

// mailBackup has skipped the second of three disks.
func mailBackup() *Backup {
	return &Backup{ID: "mail/1", Name: "mail", VM: &VM{Definition: definitionOf("main/mail main/scratch main/data"), Disks: []Disk{
		{Number: 0, Source: "volume main/mail"}, {Number: 2, Source: "volume main/data"},
	}}}
}

func replacing(t *testing.T, present string, disks ...int) (*Plan, error) {
	p, err := NewPlan(mailBackup(), Target{Name: "mail", Replace: true, Disks: disks, Pools: []string{"main"}, Volumes: strings.Fields(present)})
	require.NoError(t, err)
	_, err = p.Fit(definitionOf(present))
	return p, err
}

func TestReplaceKeepsTheVolumesThatTheBackupLacks(t *testing.T) {
	for present, kept := range map[string]string{
		"main/mail main/scratch main/data":             "",
		"main/data main/mail":                          "",
		"main/mail main/fast main/data":                "main/fast",
		"main/mail main/scratch main/data main/new":    "main/new",
		"main/mail-2 main/scratch tank/data-2-2":       "",
		"main/mail main/scratch main/data-old":         "main/data-old",
		"main/mail main/mail-2 main/data":              "main/mail-2",
		"main/mail-2 main/scratch main/data main/mail": "main/mail-2",
	} {
		p, err := replacing(t, present)
		require.NoError(t, err)
		require.Equal(t, kept, strings.Join(p.Keep, " "), present)
	}
}

func TestOneDiskTakesThePlaceOfItsOriginal(t *testing.T) {
	p, err := replacing(t, "main/data main/mail main/new", 2)
	require.NoError(t, err)
	require.Equal(t, []string{"main/data-2", "main/mail", "main/new"}, diskNames(p.Text))
	require.True(t, p.DisksOnly)
	_, err = replacing(t, "main/mail main/scratch main/other", 2)
	require.ErrorContains(t, err, "is not a disk of the VM mail now")
	_, err = NewPlan(mailBackup(), Target{Name: "mail", Disks: []int{1}})
	require.ErrorContains(t, err, "has no disk 1")
}

func TestASkippedNumberStaysWithItsDisk(t *testing.T) {
	a := &attempt{VM: "mail", Skip: []int{1}, last: mailBackup()}
	require.NoError(t, a.checkSkipped(definitionOf("main/mail main/scratch main/data main/new")))
	require.ErrorContains(t, a.checkSkipped(definitionOf("main/mail main/data")), "name it as mail:main/data")
	require.Error(t, a.checkSkipped(definitionOf("main/mail main/new main/data")))
	a.Skip = []int{1, 2}
	require.NoError(t, a.checkSkipped(mailBackup().VM.Definition), "the user skips one more")
}

// The VM has lost its disk data, so data-2 has that number now.
func TestADiskIsNotReplacedByOneWithASimilarName(t *testing.T) {
	b := &Backup{ID: "mail/1", Name: "mail", VM: &VM{Definition: definitionOf("main/data main/data-2"), Disks: []Disk{{Number: 0, Source: "volume main/data"}}}}
	for _, present := range []string{"main/data-2", "tank/data-2", "main/data-2-2", "main/data-1", "main/data-2024"} {
		to := Target{Name: "mail", Replace: true, Pools: []string{"main"}, Volumes: []string{present}}
		p, err := NewPlan(b, to)
		require.NoError(t, err)
		_, err = p.Fit(definitionOf(present))
		require.NoError(t, err)
		require.Contains(t, append(diskNames(p.Text), p.Keep...), present)

		to.Disks = []int{0}
		p, err = NewPlan(b, to)
		require.NoError(t, err)
		_, err = p.Fit(definitionOf(present))
		require.ErrorContains(t, err, "is not a disk of the VM mail now", present)
	}
}
