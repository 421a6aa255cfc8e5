package migrate

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/memory"
)

// TestPackerChooses the way on which content goes faster, and finds out when that changes.
func TestPackerChooses(t *testing.T) {
	now := time.Unix(0, 0)
	run := func(k *compressor, without, with time.Duration) (packed int) {
		for range 40 {
			k.choose(trialBytes, now)
			if k.on {
				now = now.Add(with)
				packed++
			} else {
				now = now.Add(without)
			}
		}
		return packed
	}
	k := &compressor{}
	require.Less(t, run(k, time.Second, 2*time.Second), 5, "a fast link")
	require.Greater(t, run(k, 9*time.Second, 2*time.Second), 20, "a slow one")
	require.Less(t, run(k, time.Second, 2*time.Second), 20)
}

// kept takes one piece of memory or of a disk.
type kept struct {
	hv.Content
	at, disk uint64
	p        []byte
}

func (k *kept) Memory(at memory.GPA, p []byte) error {
	k.at, k.p = uint64(at), bytes.Clone(p)
	return nil
}

func (k *kept) Disk(i int, at uint64, p []byte) error {
	k.disk, k.at, k.p = uint64(i), at, bytes.Clone(p)
	return nil
}

func TestPackedContent(t *testing.T) {
	text := bytes.Repeat([]byte("the same again; "), maxChunk/16)
	for _, send := range []func(*stream) error{
		func(l *stream) error { return l.Memory(77, text) },
		func(l *stream) error { return l.Disk(3, 77, text) },
	} {
		var wire bytes.Buffer
		l := newStream(&wire)
		l.compressor.on = true
		require.NoError(t, send(l))
		require.NoError(t, l.w.Flush())
		require.Less(t, wire.Len(), len(text)/10)
		k, p, err := l.receive(nil)
		require.NoError(t, err)
		require.Equal(t, kindCompressed, k)
		got := &kept{}
		require.NoError(t, applyContent(got, k, p, make([]byte, maxChunk)))
		require.EqualValues(t, 77, got.at)
		require.True(t, bytes.Equal(text, got.p))

		require.ErrorIs(t, applyContent(got, k, p, make([]byte, maxChunk-1)), ErrProtocol, "too large")
		require.ErrorIs(t, applyContent(got, k, p[:len(p)-9], make([]byte, maxChunk)), ErrProtocol)
		require.ErrorIs(t, applyContent(got, k, p[:3], make([]byte, maxChunk)), ErrProtocol)
		require.ErrorIs(t, applyContent(got, k, []byte{'z', 1}, nil), ErrProtocol)
		require.ErrorIs(t, applyContent(got, k, nil, nil), ErrProtocol)
	}
}

// compressible is a guest whose rounds have content for a trial and a half.
type compressible struct{ guest }

func (g *compressible) CopyContext(_ context.Context, to hv.Content) (uint64, error) {
	const n = trialBytes * 3 / 2
	chunk := make([]byte, 1<<20)
	for range n / len(chunk) {
		if err := to.Memory(0, chunk); err != nil {
			return 0, err
		}
	}
	return n, nil
}

// TestTimeBetweenRoundsIsNoTrial: a wait before the VM is frozen does not make a fast link look slow.
func TestTimeBetweenRoundsIsNoTrial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := net.Pipe()
		defer b.Close()
		defer a.Close()
		var written atomic.Int64
		go func() { _, _ = io.Copy(io.Discard, b) }()
		l, vm := newStream(slow{a, time.Millisecond, &written, time.Minute}), &compressible{}
		l.compressor.speed[index(true)] = trialBytes // in a second
		_, err := vm.CopyContext(t.Context(), l)
		require.NoError(t, err)
		time.Sleep(10 * time.Second)
		require.Error(t, stopAndCopy(t.Context(), l, vm, &Options{}), "nobody answers")
		require.Greater(t, written.Load(), int64(3*trialBytes), "nothing is compressed")
	})
}
