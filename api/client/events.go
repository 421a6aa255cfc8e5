package client

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"strings"
)

// maxEvent bounds one event, in bytes.
const maxEvent = 1 << 20

// Event is something that the node tells.
type Event struct {
	Name string // one of the names in v1
	Data []byte // JSON of the type that belongs to the name
}

// Events gives each event to f, until that fails, ctx ends or the connection breaks.
// The last entries of the log come first, as many as are asked for.
func (c *Client) Events(ctx context.Context, log int, f func(Event) error) error {
	a, err := c.open(ctx, fmt.Sprintf("/v1/events?log=%d", log))
	if err != nil {
		return err
	}
	defer a.Body.Close()
	s := bufio.NewScanner(a.Body)
	s.Buffer(nil, maxEvent)
	var e Event
	for s.Scan() {
		field, value, _ := strings.Cut(s.Text(), ": ")
		switch field {
		case "event":
			e.Name = value
		case "data":
			e.Data = bytes.Clone([]byte(value))
		case "":
			if e.Name != "" {
				if err := f(e); err != nil {
					return err
				}
			}
			e = Event{}
		}
	}
	// What is left of a canceled response can look like its end.
	return cmp.Or(ctx.Err(), s.Err())
}
