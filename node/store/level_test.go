package store

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/internal/release"
	"ringo/storage/ram"
	"ringo/storage/state"
)

func TestTheReleaseThatHasWrittenARecordIsItsLevel(t *testing.T) {
	of03, err := record{Format: formatVersion, Seal: "sda/x"}.encode([]byte("node: {state: sda}\n"), []byte("node: {state: sda}\n"), nil)
	require.NoError(t, err)
	for text, want := range map[string]release.Level{
		"":                                      release.Level01,
		"format: 1\nnode: ''\n":                 release.Level01,
		"format: 1\nnode: ''\nseal: sda/x\n":    release.Level02,
		string(of03):                            release.Level03,
		string(of03) + "level: 2\n":             release.Level02,
		"format: 1\nnode: ''\nlevel: 1000000\n": release.Newest,
	} {
		disk, err := state.Create(ram.NewBytes(make([]byte, 8<<20), false))
		require.NoError(t, err)
		require.NoError(t, disk.Save([]byte(text)))
		s := &Store{disk: disk, bundle: new(bundle.Bundle)}
		r, err := s.read()
		require.NoError(t, err)
		require.Equal(t, want, s.levelOf(r), text)
	}
}
