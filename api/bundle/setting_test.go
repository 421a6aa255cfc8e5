package bundle

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestARowTellsWhatItsReaderAccepts(t *testing.T) {
	for path, want := range map[string]Value{
		"tpm":                {Kind: KindBool},
		"cpu-cap":            {Kind: KindNumber, Min: 1, Max: 100 * MaxVCPUs},
		"nics[2].vlan":       {Kind: KindNumber, Min: 1, Max: MaxVLAN},
		"console.scrollback": {Kind: KindSize, Min: 4 << 10, Max: 16 << 20, Step: 1},
		"start-delay":        {Kind: KindDuration, Max: int64(24 * time.Hour)},
		"disks.on-error":     {Kind: KindChoice, Choices: []string{"report", "hold"}},
		"memory-group":       {Kind: KindName},
		"disks":              {Kind: KindKeys},
		"tags":               {Kind: KindOther},
		"cpuid.hide":         {Kind: KindOther},
		"rate":               {},
	} {
		require.Equal(t, want, SettingAt(path).Value, path)
	}
}

// The node copies these keys between definitions by their names at the top, and would ignore a nested one.
func TestOnlyTopKeysAreLiveOrSurviveARevert(t *testing.T) {
	for _, path := range SettingPaths(func(s Setting) bool { return s.Live || s.SurvivesRevert }) {
		require.NotContains(t, path, ".")
	}
}
