package bundle

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// Each change starts from any earlier bundle, as drafts that are dropped do.
func TestGeneratedBundlesFindTheirOwnNamesAndAddresses(t *testing.T) {
	empty, problems := decoded("networks: [{name: lan}]\n")
	require.Empty(t, problems)
	names := []string{"a", "b", "c", "d", "e"}
	type version struct {
		bundle *Bundle
		macs   map[string]int // the last byte, by VM
	}
	rapid.Check(t, func(t *rapid.T) {
		versions := []version{{empty, map[string]int{}}}
		for range 20 {
			from := versions[len(versions)-1-rapid.IntRange(0, min(2, len(versions)-1)).Draw(t, "steps back")]
			name := rapid.SampledFrom(names).Draw(t, "name")
			mac := rapid.IntRange(0, 6).Draw(t, "mac") // 0 deletes the VM
			macs := maps.Clone(from.macs)
			delete(macs, name)
			isTaken := slices.Contains(slices.Collect(maps.Values(macs)), mac)
			var definition []byte
			if mac != 0 {
				macs[name] = mac
				definition = fmt.Appendf(nil, `{name: %s, memory: 64M, firmware: bios, nics: [{network: lan, mac: "52:54:00:00:00:%02x"}]}`, name, mac)
			}
			next := from.bundle.WithGeneratedVM(nil, name, definition)
			require.Equal(t, isTaken, next == nil)
			if next != nil {
				versions = append(versions, version{next, macs})
			}
		}
		for _, v := range versions {
			require.Len(t, v.bundle.VMs, len(v.macs))
			for _, name := range names {
				i := v.bundle.VMIndex(name)
				require.Equal(t, v.macs[name] != 0, i >= 0)
				if i >= 0 {
					require.Equal(t, fmt.Sprintf("52:54:00:00:00:%02x", v.macs[name]), v.bundle.VMs[i].NICs[0].MAC)
				}
			}
		}
	})
}
