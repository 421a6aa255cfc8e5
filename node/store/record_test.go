package store

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"ringo/testkit/alloctest"
)

func TestRecordOfManyVMsOpens(t *testing.T) {
	want := record{Format: formatVersion, NVRAM: nvrams{}, Node: "vms:\n" + strings.Repeat("- {name: a, tags: [a, b, c, d]}\n", 20_000)}
	for i := range 1000 {
		want.NVRAM[fmt.Sprint("vm", i)] = "AAAA"
	}
	text, err := yaml.Dump(want, yaml.WithLineWidth(-1))
	require.NoError(t, err)
	var got record
	require.NoError(t, got.decode(text))
	require.Equal(t, want, got)
}

func TestForgedRecordIsRefusedBeforeItIsParsed(t *testing.T) {
	text := []byte("format: 1\njourneys: [" + strings.Repeat("{},", 1<<20) + "]")
	alloctest.Within(t, 1<<20, func() { require.ErrorContains(t, new(record).decode(text), "keys and values") })
}
