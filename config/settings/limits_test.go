package settings

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/internal/limits"
	"ringo/testkit/alloctest"
)

func TestALongListIsWrittenAsByTheLibrary(t *testing.T) {
	entries := []string{
		"- {name: v%d, tags: [a, b]} # line\n",
		"# head\n- name: v%d\n  disks:\n  - volume: a/b # inner\n",
		"- name: v%d\n  notes: |+\n    text\n\n",
		"- name: v%d\n  # foot\n\n",
		"- name: v%d\n# outer foot\n\n",
	}
	for shift := range entries {
		text := "# top\nnode: {name: a}\n"
		for _, list := range []string{"networks", "vms"} {
			text += "# about\n" + list + ": # beside\n"
			for i := range 5*batch + 3 {
				text += fmt.Sprintf(entries[(i+shift)%len(entries)], i)
			}
		}
		tree, err := Read([]byte(text + "pools: []\n# end\n"))
		require.NoError(t, err)
		want, err := dump(tree.top)
		require.NoError(t, err)
		got, err := tree.Text()
		require.NoError(t, err)
		require.Equal(t, string(want), string(got))
	}
}

func TestEditsShareOneParseAndOneLimit(t *testing.T) {
	list := Edit{Op: OpSet, Key: "tags", Value: "[" + strings.Repeat("a,", limits.DefinitionValues*2/3) + "]", YAML: true}
	small := slices.Repeat([]Edit{{Op: OpSet, Key: "vcpus", Value: "1"}}, 255)
	alloctest.Within(t, 40<<20, func() {
		_, err := ApplyEdits([]byte("name: a"), append([]Edit{list}, small...))
		require.NoError(t, err)
	})
	_, err := ApplyEdits([]byte("name: a"), []Edit{list, list})
	require.ErrorContains(t, err, "the edits have more than 8192 keys and values")
	_, err = ApplyEdits([]byte("name: a"), []Edit{{Op: OpSet, Key: "tags", Value: strings.Repeat(",", 100_000)}, {Op: OpAdd, Key: "tags", Value: "b"}})
	require.ErrorContains(t, err, "the edits have more than")
}

func TestRewriteEndsItsAttempts(t *testing.T) {
	next := "notes: " + strings.Repeat("a", 200<<10) + "\n"
	for i := range 200 {
		next += fmt.Sprintf("k%d: 0\n", i)
	}
	attempts := 0
	text, err := Rewrite(nil, []byte(next), func([]byte) bool {
		attempts++
		return false
	})
	require.NoError(t, err)
	require.Equal(t, next, string(text))
	require.Less(t, attempts, 60)
}

// FuzzEdit repeats a piece of text as a ringo.yaml and as the value of an edit.
func FuzzEdit(f *testing.F) {
	f.Add("vms:\n", "- {name: a}\n", uint16(2000), "tags", OpSet)
	f.Add("[", "a,", uint16(60_000), "disks[0].iops", OpAdd)
	f.Add("a: ", "[", uint16(3000), "tags", OpRemove)
	old := []byte("name: a\ntags: x, y\ndisks: [{volume: a/b}]\n")
	f.Fuzz(func(t *testing.T, head, piece string, times uint16, key, op string) {
		text := []byte(head + strings.Repeat(piece, min(int(times), limits.RequestBytes/max(len(piece), 1))))
		alloctest.Within(t, 1<<20+4096*int64(len(text)), func() {
			if next, err := Read(text); err == nil {
				last, _ := Read(old)
				Diff(last, next)
			}
			_, _ = ReadShared(text)
		})
		alloctest.Within(t, 64<<20, func() { _, _ = Edit{Op: op, Key: key, Value: string(text), YAML: true}.Apply(old) })
	})
}
