package tofutest

import (
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
)

// TestExample applies demo/tofu with the test's provider block and fake kernel.
func TestExample(t *testing.T) {
	tofu := needTofu(t)
	t.Parallel()
	text, err := os.ReadFile("../../demo/tofu/main.tf")
	require.NoError(t, err)
	w := newWorkspace(t, tofu, servertest.New(t))
	w.configure(regexp.MustCompile(`(?ms)^(terraform|provider "ringo") \{.*?^\}`).ReplaceAllString(string(text), ""))
	w.edit("vmlinuz-cloud", "talk", `initrd  = "initramfs-demo.cpio"`, "", "256M", "32M", "64M", "1M")
	w.apply("4 added, 0 changed, 0 destroyed")
	require.Contains(t, w.run("destroy", "-auto-approve"), "4 destroyed")
}
