package cases

import (
	"encoding/json"
	"os"
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	qt "ringo/qemu-tests"
)

// TestFootprint keeps a node's boot from growing unnoticed. The emulator counts instructions, so the
// figures repeat. The bounds lie a little above them; the benchmark has the project's limits.
func TestFootprint(t *testing.T) {
	const (
		maxMiB     = 58
		maxMillis  = 104
		maxInitKiB = 1100
	)
	schedule(t)
	metrics := regexp.MustCompile(`ringo-metrics (\{.*\})`)
	result := lab.Run(t.Context(), qt.Case{
		Name: "footprint", Memory: "1G", Icount: true, Append: "metrics GODEBUG=inittrace=1", Script: qt.Expect(metrics.String()), Exit: qt.Killed,
	}, 1)
	report(t, result)
	console, err := os.ReadFile(result.Log)
	require.NoError(t, err)
	line := metrics.FindSubmatch(console)
	require.NotNil(t, line)
	var up struct{ Ticks, Free int }
	require.NoError(t, json.Unmarshal(line[1], &up))
	allocated := 0
	for _, m := range regexp.MustCompile(`ms clock, (\d+) bytes`).FindAllSubmatch(console, -1) {
		n, _ := strconv.Atoi(string(m[1]))
		allocated += n
	}
	require.NotZero(t, allocated)
	assert.Less(t, allocated>>10, maxInitKiB, "KiB that package initializers allocate; %s lists them. Use lazyregexp or sync.OnceValue", result.Log)
	assert.Less(t, (1<<30-up.Free)>>20, maxMiB, "MiB of an idle node; go tool nm -size build/ringo.elf shows large arrays and generic functions")
	assert.Less(t, up.Ticks/1e6, maxMillis, "ms until the node is up")
}
