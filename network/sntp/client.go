package sntp

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// Intervals between questions: short until the clock runs right.
const (
	firstInterval = 16 * time.Second
	lastInterval  = 1024 * time.Second
	patience      = 5 * time.Second
	samples       = 4 // questions at a time; the fastest answer counts
	// outage is how long all servers may be silent before Problem reports it.
	outage = time.Minute
	// During startup a question without an answer is repeated after startupInterval: links and leases come up only then.
	startup         = 16 * time.Second
	startupInterval = time.Second
	// rtcInterval is the least time between two settings of the battery-backed clock, unless the clock was stepped. It is
	// the same as in Linux.
	rtcInterval = 11 * time.Minute

	// maxSlew is how much faster or slower the clock runs to make up for an error, in
	// billionths: Linux's bound.
	maxSlew = 500_000
	// maxSteady bounds what is believed of the clock's own error.
	maxSteady = 250_000
	// jump is the error from which the clock is set at once: it would take hours to run
	// it off, and certificates do not wait.
	jump = time.Second
)

// Config is what a client needs.
type Config struct {
	// Servers gives the names or addresses to ask, the preferred one first.
	Servers func() []string
	Dial    func(ctx context.Context, network, address string) (net.Conn, error)
	// Now reads the clock that is kept right.
	Now func() time.Time
	// Steer moves the clock by step, and lets it run faster by so many billionths.
	Steer func(step time.Duration, perBillion int64)
	// SetRTC, unless it is nil, sets the battery-backed clock. It is called only after a server has answered.
	SetRTC func(time.Time)
	Log    func(format string, args ...any)
}

// Client keeps a clock right.
type Client struct {
	Config
	steady   int64 // what the clock is too slow by, in billionths
	interval time.Duration
	set      bool      // there was an answer, and the clock has been right since
	silent   bool      // the log knows that nobody answers
	rtcSet   time.Time // when SetRTC was last called

	answered chan struct{}           // see Answered
	failing  atomic.Pointer[failure] // nil while a server answers
}

// failure records since when none of a list of servers has answered.
type failure struct {
	servers []string
	since   time.Time
}

// Problem returns an error if no server has answered for a while. Any goroutine may call it.
func (c *Client) Problem() error {
	if f := c.failing.Load(); f != nil && time.Since(f.since) >= outage && slices.Equal(f.servers, c.Servers()) {
		return fmt.Errorf("no time server answers, so the clock may drift: %s", strings.Join(f.servers, ", "))
	}
	return nil
}

// New makes a client; Run lets it work.
func New(c Config) *Client {
	return &Client{Config: c, interval: firstInterval, answered: make(chan struct{})}
}

// Answered returns a channel that is closed when the clock has been corrected by the first answer.
func (c *Client) Answered() <-chan struct{} { return c.answered }

// Run works until the context ends.
func (c *Client) Run(ctx context.Context) {
	began := time.Now()
	for ctx.Err() == nil {
		servers := c.Servers()
		behind, from, err := c.ask(ctx, servers)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			c.accept(behind, from)
		case !c.set && time.Since(began) < startup:
			wait(ctx, startupInterval)
			continue
		case len(servers) > 0:
			c.Steer(0, c.steady) // whatever was to be run off is by now
			if !c.silent {
				c.Log("no time server answers; the clock runs on, and the node goes on asking: %v", err)
			}
			c.silent = true
			if f := c.failing.Load(); f == nil || !slices.Equal(f.servers, servers) {
				c.failing.Store(&failure{servers, time.Now()})
			}
		}
		c.pause(ctx, servers, err != nil)
	}
}

// accept acts on a server's answer.
func (c *Client) accept(behind time.Duration, from string) {
	first := !c.set
	c.failing.Store(nil)
	c.correct(behind, from)
	if c.SetRTC != nil && (first || behind.Abs() >= jump || time.Since(c.rtcSet) >= rtcInterval) {
		c.SetRTC(c.Now())
		c.rtcSet = time.Now()
	}
	if first {
		close(c.answered)
	}
}

// pause waits until the next query is due. That is sooner after a failure, and when the list of servers changes.
func (c *Client) pause(ctx context.Context, servers []string, failed bool) {
	left := c.interval
	if failed {
		left = min(left, outage/2)
	}
	for ; left > 0 && ctx.Err() == nil && slices.Equal(servers, c.Servers()); left -= firstInterval {
		wait(ctx, min(left, firstInterval))
	}
}

// correct lets the clock run off its error until the next question, and learns by how
// much it is wrong by itself.
func (c *Client) correct(behind time.Duration, from string) {
	c.silent = false
	if behind.Abs() >= jump {
		c.Steer(behind, c.steady)
		c.Log("the clock was %v off the time server %s and is set", behind.Abs(), from)
		c.interval, c.set = firstInterval, true
		return
	}
	if !c.set {
		c.Log("the clock follows the time server %s; it was %v off", from, behind.Abs())
	}
	// The last correction was to end now; what is left comes from the clock's own rate.
	need := int64(behind) * int64(time.Second) / int64(c.interval)
	if c.set {
		c.steady = bound(c.steady+need/4, maxSteady)
	}
	c.set = true
	if behind.Abs() < 10*time.Millisecond {
		c.interval = min(2*c.interval, lastInterval)
	} else {
		c.interval = max(c.interval/2, firstInterval)
	}
	run := int64(behind) * int64(time.Second) / int64(c.interval)
	c.Steer(0, bound(c.steady+run, maxSlew))
}

func bound(v, limit int64) int64 { return min(max(v, -limit), limit) }

// ask asks the servers in turn until one answers.
func (c *Client) ask(ctx context.Context, servers []string) (behind time.Duration, from string, err error) {
	err = context.DeadlineExceeded
	for _, from = range servers {
		if behind, err = c.sample(ctx, from); err == nil {
			return behind, from, nil
		}
	}
	return 0, "", err
}

// sample asks one server some times. The error of an answer is at most half of the time
// that it took, so the fastest counts.
func (c *Client) sample(ctx context.Context, server string) (best time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	conn, err := c.Dial(ctx, "udp", net.JoinHostPort(server, "123"))
	if err != nil {
		return 0, err
	}
	defer func() { _ = conn.Close() }()
	fastest := patience
	for range samples {
		behind, took, e := c.once(conn)
		if e != nil {
			err = e
			break
		}
		if took < fastest {
			best, fastest = behind, took
		}
	}
	if fastest < patience {
		return best, nil
	}
	return 0, err
}

// once asks and waits for the answer to this very question.
func (c *Client) once(conn net.Conn) (behind, took time.Duration, err error) {
	mark := rand.Uint64() | 1
	if err := conn.SetDeadline(time.Now().Add(patience / samples)); err != nil {
		return 0, 0, err
	}
	sent, began := c.Now(), time.Now()
	if _, err := conn.Write(question(mark)); err != nil {
		return 0, 0, err
	}
	b := make([]byte, 512)
	n, err := conn.Read(b)
	if err != nil {
		return 0, 0, err
	}
	took = time.Since(began)
	behind, err = offset(b[:n], mark, sent, took)
	return behind, took, err
}

func wait(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
}
