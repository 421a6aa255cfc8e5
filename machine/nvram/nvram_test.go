package nvram_test

import (
	"bytes"
	"math/rand/v2"
	"os"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/machine/nvram"
)

func sample() nvram.Record {
	variables := bytes.Repeat([]byte{0xFF}, nvram.VariablesSize)
	copy(variables[100:], "Boot0001")
	return nvram.Record{Generation: [16]byte{1, 15: 2}, ClockOffset: -5 * time.Hour, ClockSet: true, Variables: variables, SecureBoot: true}
}

func TestFormat1(t *testing.T) {
	stored, err := os.ReadFile("testdata/nvram-1")
	require.NoError(t, err)
	r, err := nvram.Decode(stored)
	require.NoError(t, err)
	require.Equal(t, sample(), r)
	for n := 1; n < len(stored)/2; n += 7 {
		_, err := nvram.Decode(stored[:n])
		require.Error(t, err, "%d bytes", n)
	}
}

func TestNewGeneration(t *testing.T) {
	want := sample()
	stored, err := want.Encode()
	require.NoError(t, err)
	require.Less(t, len(stored), 2048)
	stored, err = nvram.NewGeneration(stored)
	require.NoError(t, err)
	got, err := nvram.Decode(stored)
	require.NoError(t, err)
	want.Generation = [16]byte{}
	require.Equal(t, want, got)
}

// A VM's budget has room for the flash's copy and for two more.
func TestEncodeOfAFullFlashMakesTwoCopies(t *testing.T) {
	r := nvram.Record{Variables: make([]byte, nvram.VariablesSize)}
	_, _ = rand.NewChaCha8([32]byte{}).Read(r.Variables)
	stored, err := r.Encode() // makes the compressor
	require.NoError(t, err)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	again, err := r.Encode()
	runtime.ReadMemStats(&after)
	require.NoError(t, err)
	require.Less(t, int(after.TotalAlloc-before.TotalAlloc), nvram.VariablesSize*5/2)
	require.Equal(t, stored, again)
	got, err := nvram.Decode(stored)
	require.NoError(t, err)
	require.Equal(t, r, got)
}
