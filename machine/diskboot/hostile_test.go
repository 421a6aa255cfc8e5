package diskboot

import (
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/part"
	"ringo/storage/ram"
)

// late is a disk that takes a request only after somebody has had enough.
type late struct {
	faulty.Abortable
	gone chan struct{} // closed by the first Abort
}

func (l *late) Abort(mine func(*block.Request) bool) {
	select {
	case <-l.gone:
		l.Abortable.Abort(mine)
	default:
		close(l.gone)
	}
}

// TestAbortBeforeTheDiskHasIt: a request that is on its way to the disk is given back too.
func TestAbortBeforeTheDiskHasIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancelCause(t.Context())
		l := &late{Abortable: faulty.Hung(ram.NewBytes(make([]byte, mib), true)), gone: make(chan struct{})}
		l.Before = func(*block.Request) error {
			cancel(errors.New("enough"))
			<-l.gone
			return nil
		}
		_, err := Find(ctx, l, &Memory{})
		require.ErrorIs(t, err, block.ErrAborted)
	})
}

// TestManyPartitions: a table may have thousands, and a person reads what was found.
func TestManyPartitions(t *testing.T) {
	const sector, count, entry = 512, 8000, 128
	data := make([]byte, 4*mib)
	le := binary.LittleEndian
	copy(data[0x1BE:], []byte{0, 0, 2, 0, 0xEE, 0xFF, 0xFF, 0xFF, 1, 0, 0, 0, 0xFF, 0xFF, 0xFF, 0xFF})
	data[510], data[511] = 0x55, 0xAA
	first := uint64(2 + count*entry/sector)
	entries := data[2*sector:][:count*entry]
	for i := range uint64(1000) {
		e := entries[i*entry:]
		kind, id := part.LinuxData, part.NewGUID()
		copy(e, kind[:])
		copy(e[16:], id[:])
		le.PutUint64(e[32:], first+i)
		le.PutUint64(e[40:], first+i)
	}
	h := data[sector:][:92]
	copy(h, "EFI PART")
	le.PutUint32(h[8:], 1<<16)
	le.PutUint32(h[12:], 92)
	for at, v := range map[int]uint64{24: 1, 32: 4*mib/sector - 1, 40: first, 48: 4*mib/sector - 2, 56: 1, 72: 2} {
		le.PutUint64(h[at:], v)
	}
	le.PutUint32(h[80:], count)
	le.PutUint32(h[84:], entry)
	le.PutUint32(h[88:], crc32.ChecksumIEEE(entries))
	le.PutUint32(h[16:], crc32.ChecksumIEEE(h))
	_, err := Find(t.Context(), ram.NewBytes(data, true), &Memory{})
	require.ErrorIs(t, err, ErrNothing)
	require.ErrorContains(t, err, "872 more parts were not looked at")
	require.Less(t, strings.Count(err.Error(), "partition "), 200)
}

// TestLongTexts: an error is for people, whatever the guest has called its menu's entries
// and files.
func TestLongTexts(t *testing.T) {
	long := strings.Repeat("x", 100_000)
	for _, menu := range []string{
		"menuentry " + long + " {\nlinux /" + long + "\n}", "menuentry " + long + " {\nchainloader +1\n}",
		"menuentry a {\nset root=" + long + "\nlinux /" + long + "\n}", "menuentry " + long + " {\n" + strings.Repeat("a;", 30_000) + "}",
	} {
		_, err := Find(t.Context(), ram.NewBytes(filled(t, map[string]string{"grub/grub.cfg": menu}), true), &Memory{})
		require.Error(t, err)
		require.Less(t, len(err.Error()), 2000)
	}
}
