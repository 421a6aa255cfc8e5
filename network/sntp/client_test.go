package sntp

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// world is a clock that runs wrong, and a time server that is right.
type world struct {
	drift  int64 // of the clock, in billionths
	error  time.Duration
	rate   int64
	since  time.Time
	lowest time.Duration // most that the clock was ever moved back
	silent bool
	log    []string
	rtc    []time.Duration // the error of each time that the battery-backed clock got
	client *Client
}

func (w *world) off() time.Duration {
	return w.error + time.Duration((w.drift+w.rate)*int64(time.Since(w.since)/time.Microsecond)/1_000_000)
}

func (w *world) steer(step time.Duration, rate int64) {
	w.error, w.since, w.rate = w.off()+step, time.Now(), rate
	w.lowest = min(w.lowest, step)
}

// dial connects to a server that takes a while, and longer one way than the other.
func (w *world) dial(_ context.Context, _, address string) (net.Conn, error) {
	if w.silent {
		return nil, errors.New("nobody there")
	}
	near, far := net.Pipe()
	go func() {
		for b := make([]byte, packetSize); ; {
			if _, err := far.Read(b); err != nil {
				return
			}
			mark := binary.BigEndian.Uint64(b[atTransmit:])
			time.Sleep(3 * time.Millisecond)
			_, _ = far.Write(answer(mark, time.Now(), time.Now()))
		}
	}()
	if address != "ntp.example:123" {
		return nil, fmt.Errorf("address %s", address)
	}
	return near, nil
}

func stamp(b []byte, t time.Time) {
	binary.BigEndian.PutUint32(b, uint32(t.Unix()-epoch.Unix()))
	binary.BigEndian.PutUint32(b[4:], uint32(uint64(t.Nanosecond())<<32/uint64(time.Second)))
}

func answer(mark uint64, received, sent time.Time) []byte {
	b := make([]byte, packetSize)
	b[0], b[atStratum] = 4<<3|modeServer, 2
	binary.BigEndian.PutUint64(b[atOrigin:], mark)
	stamp(b[atReceive:], received)
	stamp(b[atTransmit:], sent)
	return b
}

func run(t *testing.T, w *world, f func()) {
	synctest.Test(t, func(t *testing.T) {
		w.since = time.Now()
		ctx, end := context.WithCancel(t.Context())
		c := New(Config{
			Servers: func() []string { return []string{"ntp.example"} }, Dial: w.dial, Steer: w.steer,
			Now:    func() time.Time { return time.Now().Add(w.off()) },
			SetRTC: func(t time.Time) { w.rtc = append(w.rtc, time.Until(t)) },
			Log:    func(format string, args ...any) { w.log = append(w.log, fmt.Sprintf(format, args...)) },
		})
		w.client = c
		done := make(chan struct{})
		go func() {
			c.Run(ctx)
			close(done)
		}()
		f()
		end()
		<-done
	})
}

func TestSlew(t *testing.T) {
	for _, w := range []*world{{drift: 40_000, error: 300 * time.Millisecond}, {drift: -180_000, error: -900 * time.Millisecond}} {
		run(t, w, func() {
			time.Sleep(6 * time.Hour)
			for range 100 {
				time.Sleep(10 * time.Minute)
				require.InDelta(t, 2, w.off().Abs().Milliseconds(), 8, "right to 10 ms")
			}
			require.Zero(t, w.lowest, "never set back")
			require.Len(t, w.log, 1, "%v", w.log)
		})
	}
}

func TestJump(t *testing.T) {
	w := &world{error: -30 * 365 * 24 * time.Hour}
	run(t, w, func() {
		time.Sleep(time.Minute)
		require.Less(t, w.off().Abs(), 100*time.Millisecond)
		require.Contains(t, w.log[0], "and is set")
	})
}

func TestSilence(t *testing.T) {
	w := &world{drift: 100_000}
	run(t, w, func() {
		time.Sleep(24 * time.Hour)
		w.silent = true
		time.Sleep(24 * time.Hour)
		require.Less(t, w.off().Abs(), time.Second, "the clock has learned its own error")
		require.Equal(t, 1, strings.Count(strings.Join(w.log, "\n"), "goes on asking"))
	})
}

func TestOffset(t *testing.T) {
	sent := time.Date(2036, 2, 7, 6, 28, 15, 0, time.UTC) // a second before the era ends
	server := sent.Add(2 * time.Second)
	good := answer(7, server, server)
	behind, err := offset(good, 7, sent, 0)
	require.NoError(t, err)
	require.InDelta(t, 2*time.Second, behind, 10)
	for name, change := range map[string]func(b []byte){
		"another question":   func(b []byte) { b[atOrigin]++ },
		"a client":           func(b []byte) { b[0] = version4Client },
		"not synchronized":   func(b []byte) { b[0] |= 3 << 6 },
		"kiss of death":      func(b []byte) { b[atStratum] = 0 },
		"too far from clock": func(b []byte) { b[atStratum] = 16 },
		"no time":            func(b []byte) { clear(b[atTransmit:]) },
	} {
		b := answer(7, server, server)
		change(b)
		_, err := offset(b, 7, sent, 0)
		require.ErrorIs(t, err, ErrAnswer, name)
	}
	_, err = offset(good[:47], 7, sent, 0)
	require.ErrorIs(t, err, ErrAnswer)
}

func TestProblem(t *testing.T) {
	dead, alive := &world{silent: true}, &world{}
	run(t, dead, func() {
		time.Sleep(outage / 2)
		require.NoError(t, dead.client.Problem())
		time.Sleep(outage)
		require.ErrorContains(t, dead.client.Problem(), "ntp.example")
	})
	run(t, alive, func() {
		alive.client.failing.Store(&failure{[]string{"ntp.example"}, time.Now()})
		time.Sleep(time.Hour)
		require.NoError(t, alive.client.Problem())
	})
}

func answered(c *Client) bool {
	synctest.Wait()
	select {
	case <-c.Answered():
		return true
	default:
		return false
	}
}

func TestFirstAnswerComesSoonAfterTheLink(t *testing.T) {
	w := &world{error: -time.Hour, silent: true}
	run(t, w, func() {
		time.Sleep(3500 * time.Millisecond)
		require.False(t, answered(w.client))
		require.Empty(t, w.log, "a link that is still coming up is no outage")
		w.silent = false
		synctest.Wait()
		time.Sleep(time.Second)
		require.True(t, answered(w.client))
		require.Less(t, w.off().Abs(), 10*time.Millisecond)
	})
}

func TestRTCGetsTheCorrectedTime(t *testing.T) {
	w := &world{error: -7 * 365 * 24 * time.Hour}
	run(t, w, func() {
		after := func(d time.Duration) int {
			time.Sleep(d)
			synctest.Wait()
			return len(w.rtc)
		}
		require.Equal(t, 1, after(time.Second))
		require.Equal(t, 1, after(time.Minute), "a slew does not set it each time")
		w.error += time.Hour
		require.Equal(t, 2, after(2*time.Minute), "a step does")
		require.Greater(t, after(time.Hour), 3, "the battery-backed clock drifts too")
		for _, off := range w.rtc {
			require.Less(t, off.Abs(), 10*time.Millisecond)
		}
		w.silent = true
		before := after(0)
		require.Equal(t, before, after(time.Hour), "it is not set without an answer")
	})
}
