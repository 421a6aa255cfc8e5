package fileproto

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestEscapesAreReversible(t *testing.T) {
	pieces := rapid.SampledFrom([]string{"%", "2", "5", "C", "E4", "0", "a", "\\", "\xe4", "\n", "ä", "\xc3", "%25", "%2F", "\uFFFD", "\xc2", "\x9b"})
	rapid.Check(t, func(t *rapid.T) {
		name := strings.Join(rapid.SliceOf(pieces).Draw(t, "pieces"), "")
		text := Escape(name)
		require.Equal(t, name, Unescape(text))
		require.True(t, utf8.ValidString(text) && !strings.ContainsAny(text, "\\\n"), text)
	})
	require.Equal(t, "%C2%9B2J", Escape("\u009b2J"), "a terminal's escape in one character")
	for _, ordinary := range []string{"100%", "a%20b", "Grüße", "%2F", "%e4", "%00"} {
		require.Equal(t, ordinary, Escape(ordinary))
		require.Equal(t, ordinary, Unescape(ordinary))
	}
}

type textSink struct{ strings.Builder }

func (s *textSink) Skip(n uint64) error {
	fmt.Fprintf(s, "<%d zeroes>", n)
	return nil
}

// readAll describes each file of a stream in a line.
func readAll(stream []byte) (lines []string, _ error) {
	for r := NewReader(bytes.NewReader(stream)); ; {
		item, err := r.Next()
		if err == io.EOF {
			return lines, nil
		} else if err != nil {
			return lines, err
		}
		var content textSink
		if item.HasContent() {
			err = r.Content(&content)
		}
		if broken, ok := errors.AsType[*BrokenError](err); ok {
			item.Problem = broken.Text
		} else if err != nil {
			return lines, err
		}
		lines = append(lines, fmt.Sprintf("%s|%s|%s%s|%s", item.Path, item.Kind, content.String(), item.Target, item.Problem))
	}
}

func sample() []byte {
	var b bytes.Buffer
	w := NewWriter(&b)
	_ = errors.Join(
		w.Entry(Entry{Name: "etc", Kind: Folder, Mode: 0o755, Modified: 1700000000}, 0),
		w.Entry(Entry{Name: "a", Kind: Folder, UID: 1000, GID: 100}, 1),
		w.Entry(Entry{Name: "sparse%E4", Kind: File, Size: 5<<30 + 2}, 2), w.Skip(5<<30), write(w, "xy"),
		w.Entry(Entry{Name: "broken", Kind: File, Size: 9}, 1), write(w, "half"), w.Break(Failure{Text: "damaged"}),
		w.Entry(Entry{Name: "link", Kind: Link, Target: "/a"}, 1),
		w.Entry(Entry{Name: "locked", Kind: File, Size: 3, Problem: "encrypted"}, 1),
		w.End(),
	)
	return b.Bytes()
}

func write(w io.Writer, text string) error {
	_, err := io.WriteString(w, text)
	return err
}

// Other releases of the node, of ringoctl and of the driver pack read and write this stream.
func TestGoldenStream(t *testing.T) {
	golden, err := os.ReadFile("testdata/stream-1")
	require.NoError(t, err)
	require.Equal(t, golden, sample())
	lines, err := readAll(golden)
	require.NoError(t, err)
	require.Equal(t, []string{
		"etc|folder||", "etc/a|folder||", "etc/a/sparse%E4|file|<5368709120 zeroes>xy|",
		"etc/broken|file|half|damaged", "etc/link|link|/a|", "etc/locked|file||encrypted",
	}, lines)
}

func TestACutStreamIsNeverComplete(t *testing.T) {
	whole := sample()
	for n := range whole {
		_, err := readAll(whole[:n])
		require.ErrorIs(t, err, io.ErrUnexpectedEOF, "at %d", n)
	}
}

func TestHostileStreams(t *testing.T) {
	file := func(name string) streamEntry { return streamEntry{Entry{Name: name, Kind: File}, 1} }
	link := streamEntry{Entry{Name: "a", Kind: Link, Target: "/etc"}, 1}
	var deep []streamEntry
	for depth := range 100 {
		deep = append(deep, streamEntry{Entry{Name: strings.Repeat("a", 255), Kind: Folder}, depth + 1})
	}
	for about, entries := range map[string][]streamEntry{
		"a parent":              {file("..")},
		"a path":                {file("a/b")},
		"a backslash":           {file(`..\x`)},
		"a terminal's escape":   {file("\x1b[2J")},
		"a NUL":                 {file("a\x00")},
		"a second spelling":     {file("%C3%A4")},
		"no name":               {file("")},
		"a name twice":          {link, {Entry{Name: "a", Kind: Folder}, 1}},
		"a name again later":    {link, file("b"), file("a")},
		"a file below a link":   {link, {Entry{Name: "passwd", Kind: File}, 2}},
		"a second root":         {{Entry{Name: "z", Kind: File}, 0}},
		"a negative depth":      {{Entry{Name: "z", Kind: File}, -1}},
		"an unknown kind":       {{Entry{Name: "z", Kind: "door"}, 1}},
		"a folder with a size":  {{Entry{Name: "z", Kind: Folder, Size: 1}, 1}},
		"a type in the mode":    {{Entry{Name: "z", Kind: File, Mode: 1 << 27}, 1}},
		"a raw target":          {{Entry{Name: "z", Kind: Link, Target: "\x1b[2J"}, 1}},
		"a file below a loss":   {{Entry{Name: "z", Kind: Folder, Problem: "lost"}, 1}, {Entry{Name: "a", Kind: File}, 2}},
		"an endless path":       deep,
		"a file without a body": {{Entry{Name: "z", Kind: File, Size: 1}, 1}},
	} {
		var b bytes.Buffer
		w := NewWriter(&b)
		require.NoError(t, w.Entry(Entry{Name: "root", Kind: Folder}, 0))
		for _, e := range entries {
			require.NoError(t, w.Entry(e.Entry, e.Depth))
		}
		require.NoError(t, w.End())
		_, err := readAll(b.Bytes())
		require.ErrorIs(t, err, ErrInvalid, about)
	}

	var b bytes.Buffer
	w := NewWriter(&b)
	require.NoError(t, errors.Join(w.Entry(Entry{Name: "long", Kind: File, Size: 1}, 0), write(w, "xy"), w.End()))
	_, err := readAll(b.Bytes())
	require.ErrorIs(t, err, ErrInvalid)
	_, err = readAll([]byte("E\xff\xff\xff\xff"))
	require.ErrorIs(t, err, ErrInvalid)
}

func TestAHelpersReasonsArePrintable(t *testing.T) {
	var b bytes.Buffer
	w := NewWriter(&b)
	require.NoError(t, errors.Join(w.Entry(Entry{Name: "a", Kind: File, Size: 1}, 0), w.Break(Failure{Text: "\x1b[1J"}), w.Fail("\x1b[2J")))
	r := NewReader(&b)
	_, err := r.Next()
	require.NoError(t, err)
	require.EqualError(t, r.Content(new(textSink)), "?[1J")
	_, err = r.Next()
	require.EqualError(t, err, "?[2J")
}

func TestListingsAreChecked(t *testing.T) {
	pass := func(l Listing, after string) (Listing, error) {
		var b bytes.Buffer
		require.NoError(t, WriteListing(&b, l))
		return ReadListing(&b, Request{Path: "/", After: after})
	}
	self, page := &Entry{Name: "root", Kind: Folder}, []Entry{{Name: "b", Kind: File, Problem: "\x1b[2J"}}
	l, err := pass(Listing{Self: self, Entries: page, FileSystems: []FileSystem{{Label: strings.Repeat("\n", 1000)}}}, "a")
	require.NoError(t, err)
	require.Equal(t, "?[2J", l.Entries[0].Problem)
	require.Equal(t, strings.Repeat("?", maxText)+"...", l.FileSystems[0].Label)

	var many []Entry
	for i := range MaxEntries + 1 {
		many = append(many, Entry{Name: fmt.Sprintf("c%04d", i), Kind: File})
	}
	for about, l := range map[string]Listing{
		"a page that does not advance": {Self: self, Entries: page, More: true},
		"an endless empty page":        {Self: self, More: true},
		"too many entries":             {Self: self, Entries: many},
		"no description":               {},
	} {
		_, err := pass(l, "b")
		require.ErrorIs(t, err, ErrInvalid, about)
	}
}

// FuzzStream: whatever is accepted stays below its root, and has no path twice.
func FuzzStream(f *testing.F) {
	f.Add(sample())
	f.Fuzz(func(t *testing.T, stream []byte) {
		seen := map[string]bool{}
		for r := NewReader(bytes.NewReader(stream)); ; {
			item, err := r.Next()
			if err != nil {
				return
			}
			name := Unescape(item.Path)
			require.False(t, seen[name] || path.Clean("/"+name) != "/"+name, name)
			seen[name] = true
			_ = r.Content(new(textSink))
		}
	})
}

func TestABrokenFileSaysWhetherItsDiskHasFailed(t *testing.T) {
	for _, why := range []Failure{{Text: "input/output error"}, {Text: "unreadable", IOError: true}} {
		var stream bytes.Buffer
		w, r := NewWriter(&stream), NewReader(&stream)
		require.NoError(t, errors.Join(w.Entry(Entry{Name: "a", Kind: File, Size: 1}, 0), w.Break(why)))
		_, err := r.Next()
		require.NoError(t, err)
		require.Equal(t, &BrokenError{why}, r.Content(nil))
	}
}
