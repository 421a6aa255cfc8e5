package console

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestAnswers(t *testing.T) {
	for _, c := range []struct{ name, in, want string }{
		{"keys", "vm list\r\x1b[A\x1bOB\x1b[1;5D\x03ä\xc3\x9b", "vm list\r\x1b[A\x1bOB\x1b[1;5D\x03ä\xc3\x9b"},
		{"DCS", "a\x1bP1$rvm stop other\r\x03\x07\x1d\x1b\\b", "ab"},
		{"OSC", "a\x1b]lvm stop other\r\x1b\\b\x1b]11;rgb:0/0/0\ac", "abc"},
		{"others", "a\x1b_x\r\x1b\\b\x1b^x\r\x1b\\c\x1bXx\r\x1b\\d", "abcd"},
		{"an ESC inside", "a\x1bPx\x1b[A\r\x1b\\b", "ab"},
		{"8-bit", "a\x90x\r\x9cb\x9bA", "ab\x1b[A"},
		{"8-bit in UTF-8", "a\u0090x \u201c\r\u009cb\u009bA", "ab\x1b[A"},
		{"a quotation mark is no end", "a\x1b]l\u201c\rx\x1b\\b", "ab"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var a answers
			require.Equal(t, c.want, string(a.drop([]byte(c.in), time.Time{})))
		})
	}
}

// TestAnswersNeverType: whatever the text is and wherever the answer is cut,
// and though a guest had the terminal when it began.
func TestAnswersNeverType(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := strings.ReplaceAll(rapid.String().Draw(t, "text"), "\x1b", "")
		answer := "\x1bP" + text + "\r\x1b\\"
		at := rapid.IntRange(0, len(answer)).Draw(t, "at")
		var a answers
		a.follow([]byte(answer[:at]), time.Time{})
		require.Empty(t, a.drop([]byte(answer[at:]), time.Time{}))
	})
}

// TestKeysThatLookLikeAnswers: somebody types ESC and P in a guest's editor.
func TestKeysThatLookLikeAnswers(t *testing.T) {
	var a answers
	now := time.Unix(0, 0)
	a.follow([]byte("\x1b"), now)
	now = now.Add(2 * keyGap)
	a.follow([]byte("P"), now)
	require.Equal(t, "log", string(a.drop([]byte("log"), now)))

	a.follow([]byte("\x1bPx"), now)
	now = now.Add(2 * answerGap)
	a.follow([]byte("y"), now)
	require.Equal(t, "log", string(a.drop([]byte("log"), now)))
}

// TestAnswerWithoutEnd: a key that began a string does not make the prompt deaf.
func TestAnswerWithoutEnd(t *testing.T) {
	var a answers
	now := time.Unix(0, 0)
	require.Empty(t, a.drop([]byte("\x1bPvm stop other\r"), now))
	now = now.Add(2 * answerGap)
	require.Empty(t, a.drop([]byte("vm stop other"), now))
	require.Empty(t, a.drop([]byte("\r"), now))
	now = now.Add(2 * answerGap)
	require.Equal(t, "\x03log", string(a.drop([]byte("\rlog"), now)))
}
