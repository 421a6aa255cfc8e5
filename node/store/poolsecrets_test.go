package store

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/ram"
	"ringo/storage/state"
)

func TestGoldenPoolSecretsComeFirst(t *testing.T) {
	const golden = "pool-secrets: \"e30=  \"\nformat: 1\n"
	text, err := record{Format: 1, PoolSecrets: "e30=  "}.encode(nil, nil, nil)
	require.NoError(t, err)
	require.Equal(t, golden, string(text))

	disk, err := state.Create(ram.NewBytes(make([]byte, 1<<20), false))
	require.NoError(t, err)
	require.NoError(t, disk.Save([]byte(golden)))
	c := New(nil)
	c.store.disk = disk
	c.store.usable.Store(&c.store.disk)
	_, err = c.store.read()
	require.NoError(t, err)
	secrets, err := c.PoolSecrets()
	require.NoError(t, err)
	require.Equal(t, "{}", string(secrets))
}
