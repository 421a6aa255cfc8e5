package main

import (
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

// slowClock runs at a tenth of real time.
type slowClock struct {
	mu    sync.Mutex
	read  time.Time
	ran   time.Duration // in real time
	stops int
}

func (c *slowClock) advance(stops int) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stops == 0 {
		c.ran += time.Since(c.read)
	}
	c.read = time.Now()
	c.stops += stops
	return c.ran / 10
}

func (c *slowClock) now() (time.Duration, error) { return c.advance(0), nil }

func (c *slowClock) whileStopped(f func() error) error {
	c.advance(1)
	defer c.advance(-1)
	return f()
}

func TestSlowLinkGoesByTheMachinesClock(t *testing.T) {
	const answerSize, serverTime = 1_000_000, 200 * time.Millisecond
	for connections, want := range map[int]time.Duration{1: 15 * time.Millisecond, 3: 35 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			clock := &slowClock{read: time.Now()}
			l := &slowLink{roundTrip: 5 * time.Millisecond, rate: 100e6, clock: clock}
			var all sync.WaitGroup
			for range connections {
				client, near := net.Pipe()
				far, server := net.Pipe()
				go l.relay(near, far)
				all.Go(func() {
					_, _ = server.Read(make([]byte, 1))
					time.Sleep(serverTime)
					_, _ = server.Write(make([]byte, answerSize))
				})
				all.Go(func() {
					defer client.Close()
					_, _ = client.Write([]byte{1})
					_, err := io.ReadFull(client, make([]byte, answerSize))
					assert.NoError(t, err)
				})
			}
			all.Wait()
			assert.InEpsilon(t, want, clock.advance(0), 0.01)
			assert.EqualValues(t, connections*answerSize, l.delivered.Load())
		})
	}
}
