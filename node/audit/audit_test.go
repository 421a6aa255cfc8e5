package audit

import (
	"bytes"
	"errors"
	"flag"
	"os"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/api/v1"
	"ringo/node/log"
)

var update = flag.Bool("update", false, "write the golden file of the current version")

type disk struct {
	data  []byte
	write func(p []byte) error // before each write; it may shorten it by changing p
	read  error
}

func newDisk(blocks int) *disk { return &disk{data: make([]byte, blocks*blockSize)} }

func (d *disk) SpareSize() uint64 { return uint64(len(d.data)) }

func (d *disk) ReadSpare(p []byte, at uint64) error {
	copy(p, d.data[at:])
	return d.read
}

func (d *disk) WriteSpare(p []byte, at uint64) (err error) {
	if d.write != nil {
		err = d.write(p)
	}
	copy(d.data[at:], p)
	return err
}

func open(d *disk) *Log {
	l := New(log.New().Source())
	l.Open(d)
	return l
}

func numbered(i, padding int) v1.AuditEntry {
	return v1.AuditEntry{Action: "x", Object: strconv.Itoa(i), Detail: strings.Repeat("d", padding), Result: v1.AuditDone}
}

var all = v1.AuditQuery{Limit: 1 << 20}

// After restarts and torn writes the log has the newest stored entries, each once and without gaps.
func TestPowerCuts(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const blocks = 6
		d, stored := newDisk(blocks), 0
		l := open(d)
		for range rapid.IntRange(1, 150).Draw(t, "entries") {
			what := rapid.IntRange(0, 9).Draw(t, "what")
			if what == 0 {
				d.write = func(p []byte) error {
					p[headerSize+1] ^= 1
					return nil
				}
			}
			l.Record(numbered(stored, rapid.IntRange(0, 400).Draw(t, "padding")))
			l.Flush()
			d.write = nil
			if what != 0 {
				stored++
			}
			if what <= 1 {
				l = open(d)
			}
			got := l.List(all)
			require.GreaterOrEqual(t, len(got), min(stored, (blocks-3)*maxContent/520))
			for i, e := range got {
				require.Equal(t, strconv.Itoa(stored-1-i), e.Object)
				require.EqualValues(t, stored-1-i, e.Seq)
			}
		}
	})
}

func TestDiskThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, answer := newDisk(256), make(chan struct{})
		d.write = func([]byte) error {
			<-answer
			return nil
		}
		l := open(d)
		l.Record(numbered(0, 0))
		l.Flush()
		for i := range 3 * maxWaiting {
			l.Record(numbered(1+i, 0))
		}
		require.Len(t, l.List(all), 1+maxWaiting)
		close(answer)
		l.Flush()
		l.Record(numbered(-1, 0))
		l.Flush()
		require.Equal(t, 2*maxWaiting, open(d).List(all)[0].Omitted)
	})
}

func TestUnreadableDiskIsNotWritten(t *testing.T) {
	d := newDisk(4)
	d.read = errors.New("medium error")
	l := open(d)
	l.Record(numbered(0, 0))
	require.Len(t, l.List(all), 1)
	require.ErrorIs(t, l.Err(), d.read)
	require.Equal(t, newDisk(4).data, d.data)
}

func TestUsersTextStaysOneField(t *testing.T) {
	text := log.New()
	text.SetLevel(log.LevelError)
	l := New(text.Source())
	long := strings.Repeat(`"\ä`, 2000)
	l.Record(v1.AuditEntry{User: long, By: long, Token: long, From: long, Via: long, Action: long, Object: long, Detail: long, Error: long, Result: long, Task: long})
	l.Record(v1.AuditEntry{User: "ann", Action: "delete-vm", Object: "x\x1b\nresult=done", Result: v1.AuditRefused})
	require.Len(t, l.List(all), 2)
	require.Equal(t, `audit: user=ann action=delete-vm object="x? result=done" result=refused`, text.Since(1)[0].Text)
}

func TestFormat1(t *testing.T) {
	const golden = "testdata/ring-1"
	want := v1.AuditEntry{
		Seq: 1, Time: time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC), User: "ann", By: "token", Token: "backup", From: "192.0.2.1", Via: "b",
		Action: "delete-vm", Object: "web", Detail: "d", Result: v1.AuditFailed, Error: "e", Task: "t", Seconds: 1.5, Omitted: 2,
	}
	if *update {
		synctest.Test(t, func(t *testing.T) {
			d := newDisk(2)
			l := open(d)
			for _, e := range []v1.AuditEntry{numbered(0, 0), want} {
				l.Record(e)
				l.Flush()
			}
			require.NoError(t, os.WriteFile(golden, d.data, 0o644))
		})
	}
	data, err := os.ReadFile(golden)
	require.NoError(t, err)
	got := open(&disk{data: bytes.Clone(data)}).List(all)
	require.Len(t, got, 2)
	require.Equal(t, want, got[0])
}
