package client

import (
	"context"
	"io"
)

// Report writes the node's report on its machine. With log, the report includes
// the first and the newest lines of the node's log.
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
