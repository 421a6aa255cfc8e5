package jsonscan

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/internal/limits"
	"ringo/testkit/alloctest"
)

func TestValuesAreCountedOutsideStrings(t *testing.T) {
	var literals []string
	values, err := Check([]byte(`{"a": [1, "\",[[,\\"], "b": null}`), 4, func(s []byte) { literals = append(literals, string(s)) })
	require.NoError(t, err)
	require.Equal(t, 4, values)
	require.Equal(t, []string{`"a"`, `"\",[[,\\"`, `"b"`}, literals)
}

func TestAtTheLimitAndPastIt(t *testing.T) {
	for want, text := range map[string]func(more int) string{
		"more than 100 values": func(more int) string { return "[" + strings.Repeat("0,", 99+more) + "0]" },
		"nested deeper":        func(more int) string { return strings.Repeat("[", limits.JSONDepth+more) },
		"name of a field":      func(more int) string { return `{"` + strings.Repeat("a", limits.JSONKeyBytes+more) + `" :0}` },
	} {
		_, err := Check([]byte(text(0)), 100, nil)
		require.NoError(t, err)
		_, err = Check([]byte(text(1)), 100, nil)
		require.ErrorContains(t, err, want)
	}
}

// What passes is decoded within a bound.
func FuzzCheck(f *testing.F) {
	f.Add([]byte(`{"a":1},`), uint16(300))
	f.Add([]byte(`"\\",{},`), uint16(60000))
	f.Fuzz(func(t *testing.T, entry []byte, times uint16) {
		text := []byte("[" + strings.Repeat(string(entry), min(int(times), limits.RequestBytes/max(len(entry), 1))) + "0]")
		if values, err := Check(text, limits.JSONValues, nil); err == nil {
			var v any
			alloctest.Within(t, int64(1024*values+16*len(text)), func() { _ = json.Unmarshal(text, &v) })
		}
	})
}
