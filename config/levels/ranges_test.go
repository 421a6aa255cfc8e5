package levels

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/internal/release"
)

// SCSI disks have raised two limits that hold for VMs without such disks too. Release 0.4 refuses the whole ringo.yaml if
// a value is above its own limit.
func TestValuesAboveTheLimitsOf04(t *testing.T) {
	for text, want := range map[string]release.Level{
		"backup-jobs: [{skip-disks: [db:15]}]":                           release.Level03,
		"backup-jobs: [{skip-disks: [db:16]}]":                           release.Level05,
		"backup-jobs: [{skip-disks: 'db:1, web:63'}]":                    release.Level05,
		"vms: [{boot-order: [" + strings.Repeat("disk, ", 28) + "nic]}]": release.Level05,
	} {
		t.Run(text, func(t *testing.T) {
			require.Equal(t, want, Added(nil, []byte(text)).Level)
		})
	}
}
