package bundle

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// listed returns the keys of a table as docs/reference/bundle.md writes them.
func listed[T any](prefix string, keys []key[T]) []string {
	var list []string
	for _, k := range keys {
		list = append(list, prefix+k.name)
	}
	return list
}

func TestDocsNameEveryKey(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/bundle.md")
	require.NoError(t, err)
	nested := map[string]bool{"console": true, "cpuid": true, "cloud-init": true, "disks": true, "cdroms": true, "nics": true, "modules": true, "swap": true, "ups": true, "pci": true}
	all := append(listed("", nodeKeys), listed("", vmKeys)...)
	all = append(all, listed("console.", nodeConsoleKeys)...)
	all = append(all, listed("console.", vmConsoleKeys)...)
	all = append(all, listed("swap.", swapKeys)...)
	all = append(all, listed("ups.", upsKeys)...)
	all = append(all, listed("cpuid.", cpuidKeys)...)
	all = append(all, listed("cloud-init.", cloudInitKeys)...)
	all = append(all, listed("modules[].", moduleKeys)...)
	all = append(all, listed("disks[].", diskKeys)...)
	all = append(all, listed("cdroms[].", cdromKeys)...)
	all = append(all, listed("nics[].", nicKeys)...)
	all = append(all, listed("pci[].", pciDeviceKeys)...)
	all = append(all, listed("pci[].", assignedPCIKeys)...)
	all = append(all, listed("networks[].", networkKeys)...)
	all = append(all, listed("pools[].", poolKeys)...)
	all = append(all, listed("san[].", sanKeys)...)
	all = append(all, listed("backup-targets[].", backupTargetKeys)...)
	all = append(all, listed("backup-jobs[].", backupJobKeys)...)
	all = append(all, listed("alerts[].", receiverKeys)...)
	all = append(all, listed("logins[].", loginKeys)...)
	all = append(all, listed("logins[].groups[].", loginGroupKeys)...)
	for _, k := range all {
		if !nested[k] {
			require.Contains(t, string(page), "\n| `"+k+"` |", "docs/reference/bundle.md has no row for it")
		}
	}
	rows := strings.Count(string(page), "\n| `")
	require.Equal(t, len(all)-len([]string{"node.console", "node.swap", "node.ups", "vm.console", "vm.cpuid", "vm.cloud-init", "vm.disks", "vm.cdroms", "vm.nics", "vm.modules", "node.pci", "vm.pci"}), rows, "docs/reference/bundle.md has a row of a key that is not there")
}

func TestTheDemonstrationsAreSound(t *testing.T) {
	for _, dir := range []string{"", "alone/", "debian/", "installer/"} {
		config, err := os.ReadFile("../../demo/" + dir + "ringo.yaml")
		require.NoError(t, err)
		require.NoError(t, Make(&bytes.Buffer{}, config, func(string) ([]byte, error) { return []byte("x"), nil }), dir)
	}
}
