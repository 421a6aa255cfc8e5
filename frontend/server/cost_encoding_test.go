package server

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/internal/yamltext"
)

func TestYAMLIsChargedInEveryEncoding(t *testing.T) {
	const values = 20_000
	text := "vms: [" + strings.Repeat("a,", values) + "]"
	utf16 := strings.Join(strings.Split(text, ""), "\x00") + "\x00"
	for name, encoded := range map[string]string{"UTF-16": utf16, "with a BOM": "\xff\xfe" + utf16, "two BOMs": "\uFEFF\uFEFF" + text} {
		require.InDelta(t, values, parsedValues([]byte(encoded), yamltext.ConfigValues), 10, name)
	}
}
