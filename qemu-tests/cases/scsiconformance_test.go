package cases

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	qt "ringo/qemu-tests"
)

// TestSCSIConformance runs libiscsi's tests and sg3-utils in a guest that has run them in QEMU before.
func TestSCSIConformance(t *testing.T) {
	var ours string
	fromProxmox.run(t, 1, func(ctx context.Context, nodes []*qt.Managed) (err error) {
		if ours, err = askGuest(ctx, nodes[0], "conformance"); err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(nodes[0].Folder, "scsi-conformance"), []byte(ours), 0o644)
	})
	require.Contains(t, ours, "RINGO-END")
	theirs, err := os.ReadFile(fromProxmox.path("conformance"))
	require.NoError(t, err)
	reference, got := outcomesOf(string(theirs)), outcomesOf(ours)
	require.Greater(t, len(got), 200)
	require.Len(t, got, len(reference))
	for _, name := range slices.Sorted(maps.Keys(got)) {
		if !isExplained(name, got[name], reference[name]) {
			t.Errorf("%s: %s, and %s in QEMU", name, got[name], reference[name])
		}
	}
}

// isExplained reports whether docs/internals/scsi.md accounts for an outcome beside that of QEMU's disk.
func isExplained(name, ours, theirs string) bool {
	switch {
	case ours == "failed":
		return strings.HasPrefix(name, "Verify") && theirs == "failed"
	case name == "Reserve6.Simple":
		return ours == "skipped"
	}
	return ours == theirs || ours == "passed" || ours == "0" || theirs == "failed"
}

var (
	commandStatus = regexp.MustCompile(`(?m)^Command: (.*) \.\.\.(\d+)$`)
	testFailed    = regexp.MustCompile(`(?m)(^|\.\.\.)FAILED$`)
)

// outcomesOf returns the exit status of each command, and for each of libiscsi's tests passed, skipped or failed.
func outcomesOf(output string) map[string]string {
	outcomes := map[string]string{}
	for _, m := range commandStatus.FindAllStringSubmatch(output, -1) {
		outcomes[m[1]] = m[2]
	}
	for _, suite := range strings.Split(output, "Suite: ")[1:] {
		tests := strings.Split(suite, "  Test: ")
		for _, test := range tests[1:] {
			name := strings.Fields(suite)[0] + "." + strings.Fields(test)[0]
			switch {
			case testFailed.MatchString(test):
				outcomes[name] = "failed"
			case strings.Contains(test, "[SKIPPED]"):
				outcomes[name] = "skipped"
			default:
				outcomes[name] = "passed"
			}
		}
	}
	return outcomes
}
