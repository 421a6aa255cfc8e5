package mediumtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/testkit/tier"
)

// NeedGRUB ends a test on a machine where scripts/iso.sh cannot work.
func NeedGRUB(t *testing.T) {
	if _, err := exec.LookPath("grub-mkrescue"); err != nil {
		tier.Missing(t, "grub-mkrescue is not installed; scripts/install.sh brings it")
	}
}

// Stock is the stock image as scripts/iso.sh makes it, with a small stand-in for Ringo.
func Stock(t *testing.T) []byte {
	NeedGRUB(t)
	module, err := exec.Command("go", "env", "GOMOD").Output()
	require.NoError(t, err)
	script := filepath.Join(filepath.Dir(strings.TrimSpace(string(module))), "scripts/iso.sh")
	tier.DependsOn(t, script)
	image, iso := filepath.Join(t.TempDir(), "ringo"), filepath.Join(t.TempDir(), "stock.iso")
	require.NoError(t, os.WriteFile(image, Image('a', 64<<10), 0o600))
	out, err := exec.Command(script, "-u", iso, image).CombinedOutput()
	require.NoError(t, err, "%s", out)
	data, err := os.ReadFile(iso)
	require.NoError(t, err)
	return data
}
