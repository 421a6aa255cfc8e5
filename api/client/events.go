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

// Event is one event of the node's event stream.
type Event struct {
	Name string // one of the event names in package v1
	Data []byte // JSON of the type that belongs to the name
}

// Events calls f for each event, until f fails, ctx ends or the connection
// breaks. The stream begins with the newest entries of the node's log; the
// argument log says how many.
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
