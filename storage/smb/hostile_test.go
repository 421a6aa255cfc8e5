package smb

import (
	"context"
	"io"
	"maps"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/disktest"
	"ringo/storage/share"
	"ringo/storage/smb/wire"
)

// The positions of replies in a recording.
const logonReply, firstFileReply = 2, 4

// from is faithful before a reply.
func from(first int, send replier) replier {
	return func(conn net.Conn, n int, request, reply []byte) {
		if n < first {
			faithful(conn, n, request, reply)
		} else {
			send(conn, n, request, reply)
		}
	}
}

// answer turns a request into its reply.
func answer(conn net.Conn, request []byte, status uint32, body ...any) {
	le.PutUint32(request[8:], status)
	request[16] |= 1
	_, _ = conn.Write(frame(append(request[:64], wire.Pack(body...)...)))
}

func TestForgedRepliesAreRefused(t *testing.T) {
	for name := range dialects {
		for how, forge := range map[string]func([]byte){
			"changed": func(m []byte) { m[len(m)-1] ^= 1 },
			"unsigned": func(m []byte) {
				m[16] &^= 8
				clear(m[48:64])
			},
		} {
			synctest.Test(t, func(t *testing.T) {
				f := replay(t, name, from(firstFileReply, func(conn net.Conn, n int, request, reply []byte) {
					forge(reply)
					faithful(conn, n, request, reply)
				}))
				require.NoError(t, f.do(t.Context(), func(context.Context, *mount) error { return nil }))
				_, err := f.Current().Open(t.Context(), "", 0, wire.Existing)
				if name != "guest" {
					require.ErrorIs(t, err, wire.ErrSignature, "%s, %s", name, how)
				}
			})
		}
	}
}

func TestAUserNeverBecomesAGuest(t *testing.T) {
	for flags, want := range map[byte]string{1: "only as a guest", 2: "only as a guest", 8: "no valid signature"} {
		synctest.Test(t, func(t *testing.T) {
			var requests atomic.Int32
			f := replay(t, "3.1.1-gmac", from(logonReply, func(conn net.Conn, n int, request, reply []byte) {
				requests.Add(1)
				reply[66] = flags
				faithful(conn, n, request, reply)
			}))
			for range 3 {
				_, err := f.Stat(t.Context(), ".")
				require.ErrorIs(t, err, share.ErrRefused)
				require.ErrorContains(t, err, want)
			}
			require.EqualValues(t, 1, requests.Load(), "more logons would lock the account")
		})
	}
}

func TestServersThatNeverFinish(t *testing.T) {
	for name, send := range map[string]replier{
		"silent": func(conn net.Conn, _ int, _, _ []byte) { _, _ = io.Copy(io.Discard, conn) },
		"drips": func(conn net.Conn, _ int, _, _ []byte) {
			for _, err := conn.Write([]byte{0, 1, 0, 0}); err == nil; _, err = conn.Write([]byte{0}) {
				time.Sleep(time.Second)
			}
		},
		"pending": func(conn net.Conn, _ int, request, _ []byte) {
			request[16] |= 2
			for range 100 {
				answer(conn, request, 0x103, uint64(9))
				time.Sleep(time.Second)
			}
		},
	} {
		for _, first := range []int{0, firstFileReply} {
			synctest.Test(t, func(t *testing.T) {
				f, began := replay(t, "guest", from(first, send)), time.Now()
				_, err := f.Stat(t.Context(), ".")
				require.ErrorIs(t, err, share.ErrUnreachable, name)
				require.LessOrEqual(t, time.Since(began), share.DefaultTimeout, name)
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				_, err = f.Stat(ctx, ".")
				require.ErrorIs(t, err, context.DeadlineExceeded, name)
				time.Sleep(time.Hour) // the server's goroutines end
			})
		}
	}
}

func TestRepliesThatEndTheConnection(t *testing.T) {
	for want, send := range map[string]replier{
		"announces 16777215 bytes": func(conn net.Conn, _ int, _, _ []byte) { _, _ = conn.Write([]byte{0, 255, 255, 255}) },
		"speaks only SMB 1":        func(conn net.Conn, _ int, _, _ []byte) { _, _ = conn.Write(frame([]byte("\xffSMBr"))) },
		"grants no credit": func(conn net.Conn, n int, request, reply []byte) {
			clear(reply[14:16])
			faithful(conn, n, request, reply)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			_, err := replay(t, "guest", send).Stat(t.Context(), ".")
			require.ErrorContains(t, err, want)
		})
	}
}

// serving opens and closes everything, and leaves other commands to a function.
func serving(other func(conn net.Conn, request []byte)) replier {
	return from(firstFileReply, func(conn net.Conn, _ int, request, _ []byte) {
		if command := request[12]; command == 5 || command == 6 {
			answer(conn, request, 0, make([]byte, 48), uint64(1<<30), make([]byte, 32))
		} else {
			other(conn, request)
		}
	})
}

func TestListingsWithoutEnd(t *testing.T) {
	for name, want := range map[string]error{"again": share.ErrTooMany, ".": wire.ErrMalformed, "../up": wire.ErrMalformed} {
		synctest.Test(t, func(t *testing.T) {
			text := wire.UTF16(name)
			_, err := replay(t, "guest", serving(func(conn net.Conn, request []byte) {
				answer(conn, request, 0, []uint16{9, 72}, uint32(68+len(text)), make([]byte, 60), uint64(len(text)), text)
			})).ReadDir(t.Context(), ".", 100)
			require.ErrorIs(t, err, want, name)
		})
	}
	synctest.Test(t, func(t *testing.T) {
		_, err := replay(t, "guest", serving(func(conn net.Conn, request []byte) {
			if request[12] == 9 {
				answer(conn, request, 0, uint32(17), request[68:72], uint64(0))
			} else { // a fragment that is not the last
				answer(conn, request, 0, []uint16{17, 80}, uint32(4000), uint64(0), []uint16{5, pduBindAck, 0, 0, 4000}, make([]byte, 3990))
			}
		})).exports(t.Context())
		require.ErrorIs(t, err, errLongList)
	})
}

func TestOnlyAStatusAboutTheAccountRefusesALogon(t *testing.T) {
	const noLogonServers, netlogonNotStarted, timeout, lockedOut = 0xC000005E, 0xC0000192, 0xC00000B5, 0xC0000234
	for status, want := range map[wire.Status]error{
		noLogonServers: share.ErrUnreachable, netlogonNotStarted: share.ErrUnreachable, timeout: share.ErrUnreachable,
		lockedOut: share.ErrRefused, wire.ErrLogonFailure: share.ErrRefused,
	} {
		synctest.Test(t, func(t *testing.T) {
			_, err := replay(t, "3.1.1-gmac", from(logonReply, func(conn net.Conn, _ int, request, _ []byte) {
				answer(conn, request, uint32(status), uint64(9), uint8(0))
			})).Stat(t.Context(), ".")
			time.Sleep(time.Hour) // the server's goroutines end
			require.ErrorIs(t, err, want)
		})
	}
}

func TestANameThatNoPathReachesIsSkipped(t *testing.T) {
	const noMoreFiles = 0x80000006
	synctest.Test(t, func(t *testing.T) {
		names := []string{`drivers\readme.txt`, "../up", "debian.iso"}
		all, err := replay(t, "guest", serving(func(conn net.Conn, request []byte) {
			if len(names) == 0 {
				answer(conn, request, noMoreFiles, uint64(9), uint8(0))
				return
			}
			text := wire.UTF16(names[0])
			names = names[1:]
			answer(conn, request, 0, []uint16{9, 72}, uint32(68+len(text)), make([]byte, 60), uint64(len(text)), text)
		})).ReadDir(t.Context(), ".", 1)
		require.NoError(t, err)
		require.Len(t, all, 1)
		require.Equal(t, "debian.iso", all[0].Name)
	})
}

func TestReadsOverlap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := replay(t, "guest", serving(func(conn net.Conn, request []byte) {
			size := le.Uint32(request[68:])
			time.AfterFunc(time.Second, func() { answer(conn, request, 0, []uint16{17, 80}, size, uint64(0), make([]byte, size)) })
		}))
		file, err := f.Open(t.Context(), "iso")
		require.NoError(t, err)
		began := time.Now()
		_, err = file.ReadAt(t.Context(), make([]byte, 4*wire.Chunk), 0)
		require.NoError(t, err)
		require.Equal(t, time.Second, time.Since(began))
	})
}

func TestAWriteEndsWithAFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		written := false
		err := replay(t, "guest", serving(func(conn net.Conn, request []byte) {
			switch {
			case request[12] == 9:
				written = true
				answer(conn, request, 0, uint32(17), request[68:72], uint64(0))
			case written:
				answer(conn, request, 0xC000007F, uint64(9))
			default:
				answer(conn, request, 0, uint32(4))
			}
		})).WriteFile(t.Context(), "a", []byte("x"))
		require.ErrorIs(t, err, share.ErrNoSpace)
	})
}

// FuzzReplies damages one reply. Each operation must end in time, and without a panic. A guest's session has no
// signatures, so there the damage reaches every decoder.
func FuzzReplies(f *testing.F) {
	names := slices.Sorted(maps.Keys(dialects))
	for n := range uint8(120) {
		f.Add(n%8 != 0, n/8, n/2, n%3, disktest.Word(64+uint64(n%11)*4, 0xffffffff7fffffff>>(n%5*15)))
	}
	f.Fuzz(func(t *testing.T, guest bool, session, damaged, cut uint8, patch []byte) {
		name := names[int(session)%len(names)]
		if guest {
			name = "guest"
		}
		synctest.Test(t, func(t *testing.T) {
			client := replay(t, name, func(conn net.Conn, n int, request, reply []byte) {
				if n == int(damaged) {
					reply = disktest.Patch(reply, patch)[:len(reply)-min(len(reply), 4*int(cut))]
				}
				faithful(conn, n, request, reply)
			})
			client.Timeout = 5 * time.Second
			began := time.Now()
			_ = script(t.Context(), client)
			require.Less(t, time.Since(began), 12*client.Timeout)
		})
	})
}
