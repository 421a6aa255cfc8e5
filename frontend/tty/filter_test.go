package tty

import (
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// TestOldOutput: of what nobody was there to see, text and its colours stay.
func TestOldOutput(t *testing.T) {
	for _, c := range []struct{ name, in, want string }{
		{"text", "a\tb\b\r\nÄ — ┐", "a\tb\b\r\nÄ — ┐"},
		{"Latin-1", "\xe4 \xfc", "? ?"},
		{"colours and edits of the line", "\x1b[1;31mx\x1b[m\x1b[K\x1b[3D\x1b[38:5:1mx", "\x1b[1;31mx\x1b[m\x1b[K\x1b[3D\x1b[38:5:1mx"},
		{"queries", "a\x1b[6nb\x1b[cc\x1b[>cd\x1bZe\x1b[?1$pf\x1b[21tg\x05h\x1b[>qi\x1b[?4mj", "abcdefghij"},
		{"screen and cursor", "a\x1b[2J\x1b[H\x1bc\x1b7\x1b[?1049hb\x1b(0c\x0ed\x1b#8e", "abcde"},
		{"strings", "a\x1b]0;title\ab\x1bP$qm\x1b\\c\x1b_x\x1b\\d\x1b^x\x1b\\e\x1bXx\x1b\\f", "abcdef"},
		{"a string that does not end", "a\x1b]0;panic\nTrace", "a\nTrace"},
		{"a string with another inside", "a\x1bPx\x1b]0;y\az", "az"},
		{"8-bit controls", "a\x9b6nb\x90$qm\x1b\\c\x85d", "abcd"},
		{"8-bit controls in UTF-8", "a\u009b6nb\u009d0;x\ac\u0085d", "abcd"},
		{"an overlong control", "a\xe0\x82\x9b6nb", "a?6nb"},
		{"a control in the middle", "\x1b[3\x056\nn", "\n"},
		{"canceled", "\x1b[6\x18n", "n"},
		{"the end is missing", "a\x1b[", "a"},
		{"the start is missing", ";31mred", ";31mred"},
		{"very long", "\x1b[" + strings.Repeat("0", 1000) + "mx", "x"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var f Filter
			require.Equal(t, c.want, string(f.Pass([]byte(c.in), true)))
		})
	}
}

// TestLiveOutput: a guest has the terminal, but not the keys.
func TestLiveOutput(t *testing.T) {
	for _, c := range []struct{ name, in, want string }{
		{"an editor", "\x1b[?1049h\x1b[2J\x1b[6n\x1b]0;vi\a\x1b(0lqk\x0f\x1b[?2004h\x00\xff", "\x1b[?1049h\x1b[2J\x1b[6n\x1b]0;vi\a\x1b(0lqk\x0f\x1b[?2004h\x00\xff"},
		{"pictures", "\x1bP0;0q\"1;1#0~~-\n~\x1b\\x", "\x1bP0;0q\"1;1#0~~-\n~\x1b\\x"},
		{"answerback, XOFF", "a\x05b\x13c\x1b]0;\x05\x13t\a", "abc\x1b]0;t\a"},
		{"locked keyboard", "a\x1b[2hb\x1b[4;02hc\x1b`d\x9b2he\u009b2hf", "abcdef"},
		{"another terminal", "a\x1b[?38hb\x1b[?25;9001hc", "abc"},
		{"keys as sequences", "a\x1b[>4;2mb\x1b[>1uc\x1b[=5ud\x1b[ue\x1b[?uf", "abcd\x1b[ue\x1b[?uf"},
		{"programmed keys", "a\x1bP0;1|17/6C6F670D\x1b\\b\x1bP1\"x17;2;3/41\x1b\\c", "abc"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var f Filter
			require.Equal(t, c.want, string(f.Pass([]byte(c.in), false)))
		})
	}
}

// pieces are what outputs of the tests below are made of.
var pieces = []string{
	"\x1b", "[", "]", "P", "\\", "?", ";", "1", "2", "6", "h", "m", "n", "\a", "\n", "\x05", "\x18",
	"\x90", "\x9b", "\x9c", "\xc2", "\xe2", "\x80", "|", "a", "ä", "\u009b",
}

// TestFilterInPieces: where the output is cut makes no difference.
func TestFilterInPieces(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		all := strings.Join(rapid.SliceOf(rapid.SampledFrom(pieces)).Draw(t, "all"), "")
		old := rapid.Bool().Draw(t, "old")
		var whole, parts Filter
		want := string(whole.Pass([]byte(all), old))
		at := rapid.IntRange(0, len(all)).Draw(t, "at")
		got := string(parts.Pass([]byte(all[:at]), old))
		got += string(parts.Pass([]byte(all[at:]), old))
		require.Equal(t, want, got)
	})
}

// harmless is every function that old output may have.
var harmless = regexp.MustCompile(`\x1b\[[0-9:;]*[@CDGKPXm]`)

// FuzzOldOutput: whatever a guest has left, nothing else reaches the terminal.
func FuzzOldOutput(f *testing.F) {
	f.Add([]byte(strings.Join(pieces, "")))
	f.Add([]byte("\xc2\x05\x9b6n\x1b\x1b[[6n\xe2\x1b[m\x80\x9b"))
	f.Fuzz(func(t *testing.T, p []byte) {
		var x Filter
		left := harmless.ReplaceAllString(string(x.Pass(p, true)), "")
		for left != "" {
			r, n := utf8.DecodeRuneInString(left)
			raw := r == utf8.RuneError && n == 1
			if r < ' ' && !isLayout(left[0]) || r >= 0x7F && r <= C1Last || raw && left[0] <= C1Last {
				t.Fatalf("%q gets through", left[:n])
			}
			left = left[n:]
		}
	})
}

func TestRestore(t *testing.T) {
	var f Filter
	require.Empty(t, f.Restore())
	f.Pass([]byte("a\x1b[K"), false)
	require.Empty(t, f.Restore())
	f.Pass([]byte("\x1b[31mred"), true)
	require.Equal(t, "\x1b[m", f.Restore())
	require.Empty(t, f.Restore(), "once")
	f.Pass([]byte("\x0elqk"), false)
	require.Equal(t, RestoreFunctions, f.Restore())
	f.Pass([]byte("\x1b]11;black\a"), false)
	require.Equal(t, RestoreFunctions+restoreStrings, f.Restore())
}
