package client

import (
	"context"
	"io"
)

// Report writes what the node says of its machine, with the first and the newest lines of
// its log if they are wanted.
func (c *Client) Report(ctx context.Context, log bool, to io.Writer) error {
	path := "/v1/node/report"
	if log {
		path += "?log=1"
	}
	a, err := c.open(ctx, path)
	if err != nil {
		return err
	}
	defer a.Body.Close()
	_, err = io.Copy(to, io.LimitReader(a.Body, maxAnswer))
	return err
}
