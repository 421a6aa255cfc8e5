package tpm_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/clock"
	"ringo/devices/devtest"
	"ringo/devices/tpm"
	"ringo/devices/tpm/tpmtest"
	"ringo/snapshot"
)

// rig is a TPM in a synctest bubble, whose node takes 10 ms to store it. Each step of a slow command
// takes a millisecond.
type rig struct {
	*tpm.Device
	tpmtest.Driver
	t     *testing.T
	clock *clock.Real
	meter *devices.Meter

	mu      sync.Mutex
	failing bool
	stored  string
	stores  int
}

type slowEngine struct{ tpm.Engine }

func (e slowEngine) Execute(s tpm.State, c tpm.Command) (tpm.State, []byte, error) {
	yield := c.Yield
	c.Yield = func() {
		time.Sleep(time.Millisecond)
		yield()
	}
	return e.Engine.Execute(s, c)
}

func newRig(t *testing.T) *rig {
	r, began := &rig{t: t, clock: clock.NewReal(func(p any) { panic(p) })}, time.Now()
	r.meter = devices.NewMeter(func() uint64 { return uint64(time.Since(began)) }, 1e9, 50, func() {})
	d, err := tpm.New(tpm.Config{Engine: slowEngine{tpmtest.NewEngine()}, Store: r.store, Clock: r.clock, Meter: r.meter, Log: t.Errorf})
	require.NoError(t, err)
	r.Device, r.Driver = d, tpmtest.Driver{CRB: d}
	t.Cleanup(func() { // the bubble fails if a command's goroutine is left
		r.pause()
		require.NoError(t, d.Close())
	})
	return r
}

func (r *rig) store(done func(error)) {
	time.AfterFunc(10*time.Millisecond, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.failing {
			done(errors.New("no quorum"))
			return
		}
		r.stored = tpmtest.Written(r.NV())
		r.stores++
		done(nil)
	})
}

func (r *rig) fail(failing bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failing = failing
}

func (r *rig) durable() (string, int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.stored, r.stores
}

func (r *rig) pause() { require.NoError(r.t, r.clock.Pause(context.Background())) }

func (r *rig) resume() {
	require.NoError(r.t, r.Resume())
	r.clock.Resume()
}

func (r *rig) await() string {
	r.t.Helper()
	for began := time.Now(); r.Busy(); time.Sleep(time.Millisecond) {
		require.Less(r.t, time.Since(began), time.Minute)
	}
	return r.Answer()
}

func (r *rig) run(op byte, data string) string {
	r.t.Helper()
	r.Send(tpmtest.Message(op, data))
	return r.await()
}

func inBubble(t *testing.T, f func(*testing.T, *rig)) {
	synctest.Test(t, func(t *testing.T) { f(t, newRig(t)) })
}

func TestRegisters(t *testing.T) {
	inBubble(t, func(t *testing.T, r *rig) {
		const localityState, localityStatus, interfaceID, status = 0x00, 0x0C, 0x30, 0x44
		for off, want := range map[uint64]uint32{
			localityState: 0x81, localityStatus: 0, status: 2, 0x58: 3968, 0x5C: 0xFED4_0080, 0x60: 0, 0x64: 3968, 0x68: 0xFED4_0080, 0x6C: 0,
		} {
			require.Equal(t, want, r.Get(off), "register %#x", off)
		}
		require.EqualValues(t, 0x4011, r.Get(interfaceID)&0x60FF, "a CRB of version 1, and no FIFO")
		r.Set(tpmtest.Start, 1)
		require.False(t, r.Busy(), "without the locality")

		r.Set(tpmtest.LocalityControl, 1)
		r.Set(tpmtest.Request, 1)
		require.Equal(t, []uint32{0x83, 1, 0, 0}, []uint32{r.Get(localityState), r.Get(localityStatus), r.Get(tpmtest.Request), r.Get(status)})
		r.Set(tpmtest.Request, 2)
		r.Set(tpmtest.LocalityControl, 2)
		require.Equal(t, []uint32{0x81, 0, 0, 2}, []uint32{r.Get(localityState), r.Get(localityStatus), r.Get(tpmtest.Request), r.Get(status)})
	})
}

func TestAnswerWaitsUntilTheStateIsDurable(t *testing.T) {
	inBubble(t, func(t *testing.T, r *rig) {
		r.run(tpmtest.Write, "first")
		r.run(tpmtest.Read, "")
		stored, stores := r.durable()
		require.Equal(t, "first", stored)
		require.Equal(t, 1, stores, "a command that changes nothing is not stored")

		r.fail(true)
		r.Send(tpmtest.Message(tpmtest.Write, "second"))
		time.Sleep(time.Minute)
		r.Send(tpmtest.Message(tpmtest.Write, "ignored"))
		require.True(t, r.Busy())
		require.EqualValues(t, 0xFFFF_FFFF, r.Get(tpmtest.Buffer+6), "the response code")
		r.fail(false)
		r.await()
		stored, _ = r.durable()
		require.Equal(t, "second", stored)
	})
}

// A reset must not let the guest see a change that a power cut would undo.
func TestResetKeepsTheDutyToStore(t *testing.T) {
	inBubble(t, func(t *testing.T, r *rig) {
		r.run(tpmtest.Count, "")
		r.Presence().Write(0x109, []byte{5})
		r.fail(true)
		r.Send(tpmtest.Message(tpmtest.Write, "new"))
		time.Sleep(time.Second)
		r.pause()
		r.Reset()
		r.resume()
		require.False(t, r.Busy())
		r.Send(tpmtest.Message(tpmtest.Read, ""))
		time.Sleep(time.Second)
		require.True(t, r.Busy())
		r.fail(false)
		require.Equal(t, "new", r.await())
		require.Equal(t, "\x02", r.run(tpmtest.Count, ""))
		require.EqualValues(t, 5, tpmtest.Driver{CRB: r.Presence()}.Get(0x109), "the request for the firmware")
	})
}

func TestResetAndCancelEndACommand(t *testing.T) {
	inBubble(t, func(t *testing.T, r *rig) {
		r.Send(tpmtest.Message(tpmtest.Slow, "\xFFlost"))
		time.Sleep(20 * time.Millisecond)
		r.pause()
		r.Reset()
		r.resume()
		r.Send(tpmtest.Message(tpmtest.Slow, "\xFFlost"))
		time.Sleep(20 * time.Millisecond)
		r.Set(tpmtest.Cancel, 1)
		require.Equal(t, "canceled", r.await())
		r.Set(tpmtest.Cancel, 0)
		require.Empty(t, r.run(tpmtest.Read, ""))
	})
}

func TestMigrationAtEveryStageOfACommand(t *testing.T) {
	for after := time.Duration(0); after < 20*time.Millisecond; after += 1500 * time.Microsecond {
		inBubble(t, func(t *testing.T, from *rig) {
			from.run(tpmtest.Write, "old")
			from.Send(tpmtest.Message(tpmtest.Slow, "\x05new"))
			time.Sleep(after)
			from.pause()
			to := newRig(t)
			to.pause()
			require.NoError(t, to.Restore(from.Schema(), snapshot.NewDecoder(from.Schema(), devtest.State(t, from))))
			for _, r := range []*rig{to, from} { // the source goes on if the migration fails
				r.resume()
				r.await()
				require.Equal(t, "\x03", r.run(tpmtest.Count, ""), "the command counts once, after %v", after)
				stored, _ := r.durable()
				require.Equal(t, "new", stored, "after %v", after)
			}
		})
	}
}

func TestCommandsAreChargedAndCapped(t *testing.T) {
	inBubble(t, func(t *testing.T, r *rig) {
		r.meter.SetCap(10)
		began := time.Now()
		r.run(tpmtest.Slow, "\xC8")
		require.GreaterOrEqual(t, time.Duration(r.meter.Collect()), 200*time.Millisecond)
		require.Greater(t, time.Since(began), 2*time.Second)
	})
}

func TestWritesAreLimited(t *testing.T) {
	inBubble(t, func(t *testing.T, r *rig) {
		began := time.Now()
		for i := 0; time.Since(began) < 10*time.Second; i++ {
			r.run(tpmtest.Write, string(rune('a'+i%2)))
			if i == 60 {
				require.Less(t, time.Since(began), time.Second, "a burst")
			}
		}
		_, stores := r.durable()
		require.InDelta(t, 64+20, stores, 2)
	})
}

func TestHostileGuest(t *testing.T) {
	inBubble(t, func(t *testing.T, r *rig) {
		data := make([]byte, 100_000)
		_, _ = rand.NewChaCha8([32]byte{}).Read(data)
		regions := []devtest.Region{{Handler: r.Device, Size: 0x90}, {Handler: r.Device, Size: tpm.Size}, {Handler: r.Presence(), Size: tpm.PresenceSize}}
		devtest.Hammer(data, regions, func(n uint8) { time.Sleep(time.Duration(n) * 10 * time.Microsecond) })
		r.Set(tpmtest.Cancel, 0)
		time.Sleep(time.Minute)
		r.run(tpmtest.Write, "it works")
		require.Equal(t, "it works", r.run(tpmtest.Read, ""))
	})
}

func TestSavedState(t *testing.T) {
	inBubble(t, func(t *testing.T, r *rig) {
		r.run(tpmtest.Write, "kept")
		r.Presence().Write(0x109, []byte{5})
		r.pause()
		r.Send(tpmtest.Message(tpmtest.Slow, "\x01next"))
		to := newRig(t)
		to.pause()
		devtest.Golden(t, "testdata/tpm-1.state", r, to)

		fresh := newRig(t)
		fresh.pause()
		devtest.RoundTrip(t, fresh, to)
	})
}
