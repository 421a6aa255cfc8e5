package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"
)

// In real time, a guest has BootTime from its start to its first answer, and answerTime for each later one.
const BootTime, answerTime = 5 * time.Minute, 10 * time.Second

// Crowd is how many web servers a machine has run at once.
type Crowd struct {
	Answered int
	Slowest  time.Duration // of their last answers
	Limit    string        // why there were not more; "" if no more were tried
}

func (c Crowd) String() string {
	text := fmt.Sprintf("%d guests answer within %v", c.Answered, c.Slowest.Round(time.Millisecond))
	if c.Limit != "" {
		text += "; with one more, " + c.Limit
	}
	return text
}

// Grow starts one guest after the other, until one of them does not answer at its address. It is the
// same for Ringo and the peer. tell is called whenever all have answered.
func Grow(ctx context.Context, servers []string, start func(i int) error, tell func(Crowd)) (c Crowd) {
	for i := range servers {
		var slowest time.Duration
		err := start(i)
		if err == nil {
			slowest, err = askAll(ctx, servers[:i+1])
		}
		if err != nil {
			c.Limit = err.Error()
			break
		}
		c = Crowd{Answered: i + 1, Slowest: slowest}
		tell(c)
	}
	return c
}

// askAll waits until the last server is up, and then asks each.
func askAll(ctx context.Context, servers []string) (slowest time.Duration, err error) {
	if err := Retry(ctx, func() error { return ask(ctx, servers[len(servers)-1], 3*time.Second) }); err != nil {
		return 0, fmt.Errorf("that does not come up: %w", err)
	}
	for i, server := range servers {
		began := time.Now()
		if err := ask(ctx, server, answerTime); err != nil {
			return 0, fmt.Errorf("guest %d does not answer: %w", i, err)
		}
		slowest = max(slowest, time.Since(began))
	}
	return slowest, nil
}

// Retry tries for BootTime.
func Retry(ctx context.Context, try func() error) error {
	for end := time.Now().Add(BootTime); ; time.Sleep(200 * time.Millisecond) {
		if err := try(); err == nil || ctx.Err() != nil || time.Now().After(end) {
			return err
		}
	}
}

func ask(ctx context.Context, server string, limit time.Duration) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+server, nil)
	if err != nil {
		return err
	}
	answer, err := (&http.Client{Timeout: limit}).Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if body, err := io.ReadAll(answer.Body); err != nil || answer.StatusCode != http.StatusOK || len(body) == 0 {
		return errors.Join(fmt.Errorf("the answer is %s, %q", answer.Status, body), err)
	}
	return nil
}
