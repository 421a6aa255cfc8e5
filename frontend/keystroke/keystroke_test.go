package keystroke

import (
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
)

func layout(t *testing.T, name string, windows bool) Layout {
	l, err := LayoutOf(name, windows)
	require.NoError(t, err)
	return l
}

func TestEachLayoutOfADefinitionTypesAllOfASCII(t *testing.T) {
	names := bundle.SettingAt("keyboard").Choices
	require.Len(t, layouts(), len(names))
	for _, name := range names {
		l := layout(t, name, false)
		require.Equal(t, len(characterKeys), utf8.RuneCountInString(l.Plain), name)
		require.Equal(t, len(characterKeys), utf8.RuneCountInString(l.Shift), name)
		for c := ' '; c <= '~'; c++ {
			lacks := name == "it" && (c == '`' || c == '~')
			require.Equal(t, lacks, l.strokeOf(c) == nil, "%q in %s", c, name)
		}
	}
}

func TestText(t *testing.T) {
	strokes, err := layout(t, "de", false).Text("zY@^<\r\n")
	require.NoError(t, err)
	require.Equal(t, []Stroke{{0x15}, {shift, 0x2C}, {altGr, 0x10}, {0x29}, {space}, {0x56}, {enter}}, strokes)

	strokes, _ = layout(t, "es", false).Text("~")
	require.Len(t, strokes, 1)
	strokes, _ = layout(t, "es", true).Text("~")
	require.Len(t, strokes, 2, "it is a dead key on Windows")

	_, err = layout(t, "en-us", false).Text("paß")
	require.EqualError(t, err, "the layout English (US) has no key for character 3")
}

func TestCombination(t *testing.T) {
	for text, want := range map[string]Stroke{
		"Ctrl-Alt-Delete": {0x1D, 0x38, 0xE053}, "alt-sysrq-b": {0x38, 0x54, 0x30}, "ctrl-z": {0x1D, 0x15}, "ctrl-minus": {0x1D, 0x35},
	} {
		stroke, err := layout(t, "de", false).Combination(text)
		require.NoError(t, err)
		require.Equal(t, want, stroke, text)
	}
	for _, text := range []string{"", "ctrl-", "control-c", "a-b-c-d-e-f-g"} {
		_, err := layout(t, "de", false).Combination(text)
		require.Error(t, err, text)
	}
}
