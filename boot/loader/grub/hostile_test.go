package grub

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/boot/image"
	"ringo/boot/loader"
)

// TestManyWords: what a script takes in memory is limited, also by files that read others.
func TestManyWords(t *testing.T) {
	_, err := choose(t, strings.Repeat("a;", 400_000))
	require.ErrorIs(t, err, loader.ErrLimit)
	require.ErrorContains(t, err, "line 1: more than 100000 words")

	v := &volume{name: "hd0", files: map[string]string{"/boot/grub/grub.cfg": "source /0"}}
	for i := range 10 {
		v.files[fmt.Sprintf("/%d", i)] = "function f { " + strings.Repeat("a;", 30_000) + fmt.Sprintf(" }\nsource /%d", i+1)
	}
	_, err = Choose(loader.Ref{Volume: v, Path: "/boot/grub/grub.cfg"}, []loader.Volume{v}, &Saved{})
	require.ErrorContains(t, err, "more than 100000 words")

	_, err = choose(t, "a='"+strings.Repeat("b= ", 300_000)+"'\nset $a")
	require.ErrorContains(t, err, "does not end within", "one word becomes many")
}

// TestOneWordOfManyPieces: the limit holds within a word too.
func TestOneWordOfManyPieces(t *testing.T) {
	for _, piece := range []string{"$", "$a", "''", `\a`, `""`, "${"} {
		for _, quote := range []string{"", `"`} {
			if piece == "''" && quote != "" { // one piece
				continue
			}
			text := quote + strings.Repeat(piece, 1<<18) + quote
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_, err := tokenize(text, 1000)
			runtime.ReadMemStats(&after)
			require.ErrorIs(t, err, loader.ErrLimit, text[:8])
			require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(1<<20), text[:8])
		}
	}
}

// TestNamesInBracesEnd: each "${" looks only so far for its brace.
func TestNamesInBracesEnd(t *testing.T) {
	for length, variable := range map[int]bool{maxName: true, maxName + 1: false} {
		l, err := tokenize("${"+strings.Repeat("a", length)+"}", maxWords)
		require.NoError(t, err)
		require.Equal(t, variable, l.tokens[0].word[0].variable)
	}
}

// TestLongNames: a name of a megabyte that each word of a test would look for takes no
// longer than others.
func TestLongNames(t *testing.T) {
	const doubled = "root=x; for i in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20; do root=$root$root; done\n"
	_, err := choose(t, doubled+"while true; do test"+strings.Repeat(" -e a -a", 300)+" -e a; done")
	require.ErrorContains(t, err, "does not end within")
}

// broken has files that end in an error, and counts what was read of them.
type broken struct {
	*volume
	read int
}

type brokenFile struct {
	image.File
	v *broken
}

func (f brokenFile) ReadAt(p []byte, _ int64) (int, error) {
	f.v.read += len(p)
	return 0, errors.New("the last block is bad")
}

func (v *broken) Open(name string) (image.File, error) {
	f, err := v.volume.Open(name)
	if err == nil && strings.HasSuffix(name, ".conf") {
		f = brokenFile{f, v}
	}
	return f, err
}

// TestUnreadable: to read in vain counts as well.
func TestUnreadable(t *testing.T) {
	const config = "/boot/grub/grub.cfg"
	v := &broken{volume: &volume{name: "hd0", files: map[string]string{config: "while true; do blscfg; done"}}}
	for i := range 100 {
		v.files[fmt.Sprintf("/loader/entries/%d.conf", i)] = strings.Repeat("#", 100_000)
	}
	_, err := Choose(loader.Ref{Volume: v, Path: config}, []loader.Volume{v}, &Saved{})
	require.ErrorContains(t, err, "does not end within")
	require.LessOrEqual(t, v.read, maxBytes)
}

// TestOtherEnvironment: what was saved belongs to the menu's own file, whatever others a
// script reads.
func TestOtherEnvironment(t *testing.T) {
	config := strings.Replace(strings.ReplaceAll(debian, "DEFAULT", "0"), "  load_env\n", "  load_env\n  load_env --file=/other\n", 1)
	v := &volume{name: "hd0,gpt1", uuid: "aaaa-01", files: map[string]string{"/boot/grub/grub.cfg": config, "/other": envHead + "\nx=y\n"}}
	v.env("next_entry=1>1")
	var saved Saved
	for _, want := range []string{"6.1.0-1", "6.1.0-2", "6.1.0-2"} {
		c, err := Choose(loader.Ref{Volume: v, Path: "/boot/grub/grub.cfg"}, []loader.Volume{v}, &saved)
		require.NoError(t, err)
		require.Equal(t, "/boot/vmlinuz-"+want, c.Kernel.Path)
	}
}

// TestByteOrderMark: an editor may have put one in front.
func TestByteOrderMark(t *testing.T) {
	c, err := choose(t, "\uFEFFset x=1\r\nlinux /k $x\r\n")
	require.NoError(t, err)
	require.Equal(t, "BOOT_IMAGE=/k 1", c.Cmdline)
}
