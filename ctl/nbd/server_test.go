package nbd

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"net"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func TestHandshakeSurvivesBadOptions(t *testing.T) {
	b := newBed(t, 4096)
	c := b.dial(flagFixedNewstyle)
	for _, x := range []struct {
		option uint32
		fields []any
		want   uint32
	}{
		{5, nil, repErrUnsup}, // TLS
		{optList, []any{uint16(0)}, repErrInvalid},
		{optList, []any{make([]byte, maxOption+1)}, repErrTooBig},
		{optGo, []any{"absent", uint16(0)}, repErrUnknown},
		{optGo, []any{"ro"}, repErrInvalid},
		{optGo, []any{"ro", uint16(2), uint16(0)}, repErrInvalid},
		{optGo, []any{"ro", uint16(0), uint16(0)}, repErrInvalid},
		{optGo, []any{uint32(math.MaxUint32)}, repErrInvalid},
		{optListMetaContext, []any{"ro", uint32(math.MaxUint32)}, repErrInvalid},
		{optSetMetaContext, queries("ro", "base:allocation"), repErrInvalid}, // before structured replies
	} {
		replies := c.option(x.option, x.fields...)
		require.Len(t, replies, 1, x.option)
		require.Equal(t, x.want, replies[0].kind, replies[0].data)
	}
	require.Equal(t, []reply{{repServer, "\x00\x00\x00\x02ro"}, {repServer, "\x00\x00\x00\x02rw"}, {repAck, ""}}, c.option(optList))
	require.Equal(t, []reply{{repAck, ""}}, c.option(optAbort))
	<-c.ended
	require.Empty(t, b.refused)
}

func TestListOfContexts(t *testing.T) {
	c := newBed(t, 4096).dial(flagFixedNewstyle)
	list := func(all ...string) (names []string) {
		for _, r := range c.option(optListMetaContext, queries("", all...)...) {
			if r.kind == repMetaContext {
				names = append(names, r.data[4:])
			}
		}
		return names
	}
	require.Equal(t, []string{"base:allocation", "qemu:dirty-bitmap:since"}, list())
	require.Equal(t, []string{"base:allocation"}, list("base:"))
	require.Equal(t, []string{"qemu:dirty-bitmap:since"}, list("qemu:dirty-bitmap:", "other:"))
	require.Empty(t, list("base:alloc"))
}

func TestExportNameOfOldClients(t *testing.T) {
	b := newBed(t, 4096)
	for flags, padding := range map[uint32]uint32{0: 124, flagNoZeroes: 0} {
		c := b.dial(flags)
		c.put(uint64(magicOption), uint32(optExportName), "")
		require.Equal(t, encode(uint64(4096), uint16(flagHasFlags|flagReadOnly|flagCanMultiConn), make([]byte, padding)), c.take(10+padding))
		require.Zero(t, c.do(cmdRead, 0, 3, 5))
		require.Equal(t, b.disk.data[3:8], c.take(5))
	}
}

func TestViolationsEndTheConnection(t *testing.T) {
	b := newBed(t, 4096)
	<-b.dial(1 << 7).ended
	c := b.dial(0)
	c.put(uint64(magicOption), uint32(optExportName), "absent")
	<-c.ended
	c = b.open("ro")
	c.put(make([]byte, requestSize))
	<-c.ended
	require.Len(t, b.refused, 3)
	require.EqualError(t, b.refused[1], `there is no export "absent"; there are: ro, rw`)
}

func TestBadRequestsChangeNothing(t *testing.T) {
	b := newBed(t, 8192)
	before := bytes.Clone(b.disk.data)
	ro, rw := b.open("ro"), b.open("rw")
	for _, command := range []uint16{cmdWrite, cmdTrim, cmdWriteZeroes} {
		require.Equal(t, errnoPerm, ro.do(command, 0, 0, 512))
		require.Equal(t, errnoInvalid, rw.do(command, 0, 1, 512))
		require.Equal(t, errnoInvalid, rw.do(command, 1<<9, 0, 512))
	}
	require.Equal(t, errnoNoSpace, rw.do(cmdWrite, 0, 7680, 1024))
	require.Equal(t, errnoInvalid, ro.do(cmdRead, 0, math.MaxUint64, 2))
	require.Equal(t, errnoInvalid, ro.do(cmdRead, 0, 8191, 2))
	require.Equal(t, errnoInvalid, ro.do(cmdRead, 0, 0, 0))
	require.Equal(t, errnoInvalid, ro.do(cmdBlockStatus, 0, 0, 512))
	require.Equal(t, errnoInvalid, ro.do(99, 0, 0, 512))
	require.Equal(t, before, b.disk.data)
	require.Len(t, b.failed, 14, "a program may overlook any of them, and only the unknown command has moved no data")
}

func TestAWriteThatTheEndOfTheServerCutsShortHasFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBed(t, 8192)
		ctx, stop := context.WithCancel(t.Context())
		b.life, b.disk.blocked = ctx, make(chan struct{})
		c := b.open("rw")
		c.send(cmdRead, 0, 0, 512)
		c.send(cmdWrite, 0, 512, 512)
		c.put(make([]byte, 512))
		c.send(cmdDisconnect, 0, 0, 0)
		synctest.Wait()
		stop()
		<-c.ended
		require.Len(t, b.failed, 1)
		require.ErrorContains(t, b.failed[0], "rw: 512 bytes at 512")
	})
}

func TestAClientThatLeavesEndsItsReadsButNotItsWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBed(t, 8192)
		b.disk.blocked = make(chan struct{})
		reader, writer := b.open("ro"), b.open("rw")
		reader.send(cmdRead, 0, 0, 512)
		writer.send(cmdWrite, 0, 512, 512)
		writer.put(make([]byte, 512))
		require.NoError(t, errors.Join(reader.Close(), writer.Close()))
		synctest.Wait()
		select {
		case <-reader.ended:
		default:
			t.Error("the read still waits for its backend")
		}
		close(b.disk.blocked)
		<-writer.ended
		require.Equal(t, make([]byte, 512), b.disk.data[512:1024])
		require.Empty(t, b.failed)
	})
}

func TestWritesAndFlushes(t *testing.T) {
	const size = 3*pieceSize + 1024
	b := newBed(t, size)
	c := b.open("rw")
	require.Zero(t, c.do(cmdWrite, 0, 512, size-512))
	require.Zero(t, c.do(cmdWriteZeroes, cmdFlagNoHole, 0, 1024))
	require.Nil(t, b.disk.stable)
	require.Zero(t, b.open("rw").do(cmdFlush, 0, 0, 0))
	want := append(make([]byte, 1024), bytes.Repeat([]byte{0xAA}, size-1024)...)
	require.True(t, bytes.Equal(want, b.disk.stable))
	require.Zero(t, c.do(cmdWrite, cmdFlagFUA, 0, 512))
	require.EqualValues(t, 0xAA, b.disk.stable[0])

	b.disk.full = true
	require.Equal(t, errnoNoSpace, c.do(cmdWrite, 0, 0, size))
	require.Len(t, b.failed, 1)
}

func TestStalledBackendBoundsTheMemoryOfWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBed(t, maxPayload)
		b.disk.blocked = make(chan struct{})
		c := b.open("rw")
		c.send(cmdWrite, 0, 0, maxPayload)
		sent := make(chan struct{}, maxPayload/pieceSize)
		go func() {
			for range cap(sent) {
				c.put(make([]byte, pieceSize))
				sent <- struct{}{}
			}
		}()
		synctest.Wait()
		require.Len(t, sent, workers+1)
		close(b.disk.blocked)
		_, code := c.simple()
		require.Zero(t, code)
	})
}

// readAll collects the structured replies to some reads, by their cookies. A read that has failed has its message.
func readAll(c *client, requests int) map[uint64]string {
	all := map[uint64]string{}
	for requests > 0 {
		k := c.chunk()
		if k.kind == chunkError {
			all[k.cookie] = string(k.payload[6:])
		} else {
			require.EqualValues(c.t, k.cookie+uint64(len(all[k.cookie])), order.Uint64(k.payload))
			all[k.cookie] += string(k.payload[8:])
		}
		if k.last {
			requests--
		}
	}
	return all
}

func TestConsecutiveReadsShareARequestButNotAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count, length, bad = 40, 1024, 20 * 1024
		b := newBed(t, count*length)
		b.disk.blocked, b.disk.bad = make(chan struct{}), bad+512
		c := b.open("ro", "base:allocation")
		for i := range uint64(count) {
			c.send(cmdRead, 0, i*length, length)
			synctest.Wait()
		}
		close(b.disk.blocked)
		all := readAll(c, count)
		for i := range uint64(count) {
			want := string(b.disk.data[i*length:][:length])
			if i*length == bad {
				want = errBadSector.Error()
			}
			require.Equal(t, want, all[i*length])
		}
		require.Equal(t, workers+2, b.disk.reads, "one for each idle worker, one for the rest, and one after the error")
		require.Len(t, b.failed, 1)
	})
}

func TestLongReadThatFailsHalfway(t *testing.T) {
	const size = 3 * pieceSize
	b := newBed(t, size)
	structured := b.open("ro", "base:allocation")
	structured.send(cmdRead, 0, 1, size-1)
	require.True(t, string(b.disk.data[1:]) == readAll(structured, 1)[1])

	b.disk.bad = 2 * pieceSize
	structured.send(cmdRead, 0, 0, size)
	require.Equal(t, errBadSector.Error(), readAll(structured, 1)[0])

	simple := b.open("ro")
	require.Zero(t, simple.do(cmdRead, 0, 0, size))
	got, _ := io.ReadAll(simple)
	require.Len(t, got, 2*pieceSize, "the connection ends, and nothing stands in for the missing data")
	<-simple.ended
	require.Len(t, b.failed, 2)
}

func TestBlockStatus(t *testing.T) {
	b := newBed(t, 1<<20)
	c := b.open("ro", "qemu:dirty-bitmap:since", "base:allocation", "other:context")
	c.send(cmdBlockStatus, 0, 3000, 2200)
	require.Equal(t, chunk{false, chunkBlockStatus, 3000, encode([]uint32{1, 1096, 0, 1104, stateHole | stateZero})}, c.chunk())
	require.Equal(t, chunk{true, chunkBlockStatus, 3000, encode([]uint32{2, 72, stateDirty, 1024, 0, 1024, stateDirty, 80, 0})}, c.chunk())
	c.send(cmdBlockStatus, cmdFlagReqOne, 0, 1<<20)
	require.Equal(t, encode([]uint32{1, 4096, 0}), c.chunk().payload)
	require.Equal(t, encode([]uint32{2, 1024, stateDirty}), c.chunk().payload)
}

func TestContextsAreSelectedForOneExport(t *testing.T) {
	c := newBed(t, 4096).dial(flagFixedNewstyle)
	c.option(optStructuredReply)
	c.option(optSetMetaContext, queries("ro", "base:allocation")...)
	c.option(optGo, "rw", uint16(0))
	c.send(cmdBlockStatus, 0, 0, 512)
	require.EqualValues(t, chunkError, c.chunk().kind)
}

// FuzzConnection sends any bytes after the greeting. The server must neither panic nor hang.
func FuzzConnection(f *testing.F) {
	option := func(option uint32, fields ...any) []byte {
		return encode(uint64(magicOption), option, string(encode(fields...)))
	}
	start := bytes.Join([][]byte{option(optStructuredReply), option(optSetMetaContext, queries("rw", "base:allocation")...), option(optGo, "rw", uint16(0))}, nil)
	for _, command := range []uint16{cmdRead, cmdWrite, cmdTrim, cmdBlockStatus} {
		f.Add(encode(start, uint32(magicRequest), uint16(0), command, uint64(1), uint64(512), uint32(512), make([]byte, 512)))
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		c := newBed(t, 8192).dial(flagFixedNewstyle)
		go func(from net.Conn) { _, _ = io.Copy(io.Discard, from) }(c)
		_, _ = c.Write(input) // the server may hang up
		c.Close()
		<-c.ended
	})
}
