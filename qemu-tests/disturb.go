package qemutests

import (
	"bufio"
	"context"
	"io"
	"math/rand/v2"
	"net"
	"time"
)

// disturb stops QEMU's processors and lets them go on, at random moments about
// every 5 ms, until ctx or QEMU ends. The machine notices nothing but time.
// QEMU's threads notice: each processor is asked to look up from what it runs,
// which otherwise happens at a bad moment only when the machine is busy.
//
// There a stop can take longer than the time between two. So each waits for the
// answer to the last, and the machine runs for as long as it has stood still:
// requests that pile up would leave it no time at all.
func (q *Monitor) disturb(ctx context.Context) {
	conn := q.dial(ctx)
	if conn == nil {
		return
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	answers := bufio.NewReader(conn)
	if err := skipPrompts(answers, 1); err != nil {
		return
	}
	for {
		start := time.Now()
		if _, err := io.WriteString(conn, "stop\ncont\n"); err != nil {
			return
		}
		if err := skipPrompts(answers, 2); err != nil {
			return
		}
		time.Sleep(time.Since(start) + rand.N(10*time.Millisecond))
	}
}

// skipPrompts reads up to the nth prompt of the monitor: one follows each
// command.
func skipPrompts(r *bufio.Reader, n int) error {
	for range n {
		if _, err := r.ReadString(')'); err != nil { // of "(qemu) "
			return err
		}
	}
	return nil
}

// dial connects to the monitor as soon as it is there.
func (q *Monitor) dial(ctx context.Context) net.Conn {
	for ctx.Err() == nil {
		if conn, err := net.Dial("unix", q.socket()); err == nil {
			return conn
		}
		time.Sleep(10 * time.Millisecond)
	}
	return nil
}
