package background

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// oneThread is a class for one goroutine.
func oneThread(marked *bool) *class {
	return &class{setProcs: func(int) {}, setThread: func(on bool) (changed bool) {
		changed, *marked = *marked != on, on
		return changed
	}}
}

func TestMarksNest(t *testing.T) {
	Enter()() // not installed
	marked := false
	c := oneThread(&marked)
	leave := c.enter(maxThreads)
	c.enter(maxThreads)()
	require.True(t, marked)
	leave()
	require.False(t, marked)
	require.Zero(t, c.threads)
}

func TestEachThreadBringsItsP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		changes := make(chan int, 100)
		c := &class{setProcs: func(extra int) { changes <- extra }, setThread: func(bool) bool { return true }}
		var leaves []func()
		for i := 1; i <= 2*maxThreads; i++ {
			leaves = append(leaves, c.enter(maxThreads))
			require.Equal(t, min(i, maxThreads), c.threads)
			require.Greater(t, c.procs, c.threads)
		}
		for len(changes) > 0 {
			<-changes
		}
		time.Sleep(time.Hour)
		for _, leave := range leaves {
			leave()
		}
		require.Empty(t, changes)
		for range 100 { // a scraper
			time.Sleep(14 * time.Second)
			c.enter(maxThreads)()
		}
		require.Equal(t, procsStep, <-changes)
		require.Empty(t, changes)
		require.Zero(t, <-changes)
	})
}

func TestRequestsLeaveMarksForJobs(t *testing.T) {
	c := &class{setProcs: func(int) {}, setThread: func(bool) bool { return true }}
	installed.Store(c)
	defer installed.Store(nil)
	for range 1000 {
		defer EnterRequest()()
	}
	requests := c.threads
	defer Enter()()
	require.Equal(t, requests+1, c.threads)
}

type spyConn struct {
	net.Conn
	spy func()
}

func (c spyConn) Read([]byte) (int, error) {
	c.spy()
	return 0, nil
}
func (c spyConn) Write(p []byte) (int, error) { return c.Read(p) }

func TestConn(t *testing.T) {
	marked := false
	installed.Store(oneThread(&marked))
	defer installed.Store(nil)
	c := Conn(spyConn{spy: func() { require.True(t, marked) }})
	_, _ = c.Read(nil)
	_, _ = c.Write(nil)
	require.False(t, marked)
}
