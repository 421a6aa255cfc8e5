package iscsi

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/iscsi/memtarget"
	"ringo/storage/iscsi/pdu"
)

// said makes PDUs of a target, without digests.
func said(list ...pdu.Header) (out []byte) {
	for _, h := range list {
		out = pdu.Digests{}.Append(out, &h, make([]byte, h.Length()))
	}
	return out
}

func head(op pdu.Op, flags byte, tag, transfer, offset, length uint32, data int) pdu.Header {
	h := pdu.Header{0: byte(op), 1: flags, 6: byte(data >> 8), 7: byte(data)}
	h.Set(pdu.AtTask, tag)
	h.Set(pdu.AtTransfer, transfer)
	h.Set(pdu.AtMaxCmdSN, 50)
	h.Set(pdu.AtOffset, offset)
	h.Set(pdu.AtLength, length)
	return h
}

// takeOverConnection opens a disk, and returns the target's end of its only connection. The target
// gets no more PDUs, and the next tags are 100H and 201H.
func takeOverConnection(t *testing.T) (*Disk, net.Conn) {
	ours, theirs := net.Pipe()
	var dialed, taken atomic.Bool
	_, c := newTarget(t, 1, func(target *memtarget.Target) { target.WithoutDigests = true })
	c.Log, c.WithoutDigests, c.timeouts.Poll = nil, true, time.Hour
	c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		if dialed.Swap(true) {
			return nil, net.ErrClosed
		}
		target, err := san.Dial(ctx, network, address)
		require.NoError(t, err)
		go io.Copy(theirs, target)
		go func() {
			defer target.Close()
			for b := make([]byte, 4096); ; {
				n, err := theirs.Read(b)
				if err != nil {
					return
				}
				if !taken.Load() {
					_, _ = target.Write(b[:n])
				}
			}
		}()
		return ours, nil
	}
	d := open(t, c)
	synctest.Wait()
	taken.Store(true)
	s := d.Session(0).Link().(*session)
	s.scsi.Lock()
	defer s.scsi.Unlock()
	s.tagCounter = 0
	s.cmdSN = 0
	s.maxCmdSN = 5
	s.maxSend = 512
	s.immediate = 0
	s.burst = 2048
	return d, theirs
}

// FuzzSession has a target say anything while it has a read and a write to do. It reaches
// no memory but the read's buffer, and both requests come back.
func FuzzSession(f *testing.F) {
	f.Add(said(head(pdu.DataIn, 0x81, 0x100, pdu.NoTag, 0, 0, 1024), head(pdu.R2T, 0x80, 0x201, 7, 0, 1024, 0), head(pdu.Response, 0x80, 0x201, 0, 0, 0, 0)))
	f.Add(said(head(pdu.DataIn, 0x80, 0x100, pdu.NoTag, 512, 0, 1024), head(pdu.NopIn, 0x80, pdu.NoTag, 5, 0, 0, 4)))
	f.Add(said(head(pdu.R2T, 0x80, 0x201, 7, 0, 1<<30, 0), head(pdu.TaskResp, 0x80, 0x80000100, 0, 0, 0, 0), head(pdu.Async, 0x80, pdu.NoTag, 0, 0, 0, 24)))
	f.Fuzz(func(t *testing.T, input []byte) {
		synctest.Test(t, func(t *testing.T) {
			d, theirs := takeOverConnection(t)
			memory := make([]byte, 4096)
			done := make(answers, 2)
			d.Submit(0, []*block.Request{
				{Op: block.Read, Length: 1024, Pieces: [][]byte{memory[1024:1324], memory[1324:2048]}, Done: done},
				{Op: block.Write, Length: 1024, Pieces: [][]byte{memory[3072:]}, Done: done},
			})
			synctest.Wait()
			_ = theirs.SetWriteDeadline(time.Now().Add(time.Second))
			_, _ = theirs.Write(input)
			_ = theirs.Close()
			synctest.Wait()
			d.Abort(func(*block.Request) bool { return true })
			for range 2 {
				<-done
			}
			require.Equal(t, make([]byte, 1024), memory[:1024])
			require.Equal(t, make([]byte, 2048), memory[2048:])
		})
	})
}

// FuzzUnit has a target say anything about its unit.
func FuzzUnit(f *testing.F) {
	f.Add(byte(0x12), byte(0x83), []byte{0, 0x83, 0, 200, 1, 3, 0, 255})
	f.Add(byte(0x12), byte(0xb0), []byte{0, 0xb0, 0, 60, 0, 0, 0, 0, 0, 0, 0, 1})
	f.Add(byte(0x9e), byte(0x10), bytes.Repeat([]byte{255}, 32))
	f.Add(byte(0x5a), byte(0), []byte{0, 0, 0, 0, 0, 0, 255, 255})
	f.Add(byte(0x12), byte(0x83), []byte{0, 0x83, 0, 9, 1, 0x15, 0, 5, 0, 0, 1, 1, 9})
	f.Add(byte(0xa3), byte(0x0a), []byte{255, 255, 255, 255, 15, 0, 0, 1, 0, 0, 0, 255})
	f.Add(byte(0xa0), byte(0), []byte{255, 255, 255, 255, 0, 0, 0, 0, 1})
	f.Fuzz(func(t *testing.T, op, second byte, lie []byte) {
		synctest.Test(t, func(t *testing.T) {
			_, c := newTarget(t, 1, func(target *memtarget.Target) {
				target.SetState(0, 0)
				target.AlterData = func(cdb, out []byte) []byte {
					if cdb[0] == op && (cdb[2] == second || cdb[1] == second) {
						return lie[:min(len(lie), len(out))]
					}
					return out
				}
			})
			c.Log = nil
			d, err := Open(context.Background(), c)
			if err != nil {
				return
			}
			info := d.Info()
			require.Zero(t, info.Size%uint64(info.Sector))
			buf := make([]byte, info.Sector)
			if err := block.ReadAt(d, buf, info.Size-uint64(info.Sector)); err != nil {
				require.True(t, errors.Is(err, block.ErrRange) || errors.Is(err, block.ErrMedium), "%v", err)
			}
			require.NoError(t, d.Close())
		})
	})
}

// FuzzLogin has a portal answer a login by anything.
func FuzzLogin(f *testing.F) {
	ok := head(pdu.LoginResp, 0x87, 0, 0, 0, 0, 0)
	more := head(pdu.LoginResp, 0x81, 0, 0, 0, 0, 0)
	f.Add(said(more, ok), false)
	f.Add(append(said(more), pdu.Digests{}.Append(nil, &ok, []byte("HeaderDigest=CRC32C\x00MaxRecvDataSegmentLength=0\x00"))...), false)
	f.Add(pdu.Digests{}.Append(nil, &pdu.Header{0: byte(pdu.LoginResp)}, []byte("AuthMethod=CHAP\x00")), true)
	f.Fuzz(func(t *testing.T, input []byte, auth bool) {
		synctest.Test(t, func(t *testing.T) {
			ours, theirs := net.Pipe()
			go io.Copy(io.Discard, theirs)
			go func() {
				_, _ = theirs.Write(input)
				_ = theirs.Close()
			}()
			c := Config{Initiator: ourName, Target: "iqn.2026-01.org.example:any", WithoutDigests: true, timeouts: quick}
			if auth {
				c.Auth = Auth{User: "a", Secret: "b", TargetUser: "c", TargetSecret: "d"}
			}
			c.Dial = func(context.Context, string, string) (net.Conn, error) { return ours, nil }
			l, _, err := loginAt(context.Background(), &c, "127.0.0.1:3260", [6]byte{})
			if err == nil && l != nil {
				require.False(t, auth, "nobody has proved anything")
				require.NotZero(t, l.maxSend)
			}
			_ = ours.Close()
		})
	})
}
