package nvmetcp

import (
	"context"
	"fmt"

	"ringo/storage/block"
)

// state returns the block.Path.State for a connected path with this access.
func (a access) state() string { return [...]string{"active", "slower", "standby"}[a] }

// List returns the active namespaces with IDs up to last, as seen through the first portal. It changes nothing on the
// target.
func List(ctx context.Context, config Config, last uint16) (all []block.Unit, err error) {
	config.Namespace = 1
	if err := config.check(); err != nil {
		return nil, err
	}
	c, _, err := connectBy(ctx, &config, config.Portals[0], config.hostID(0), func(c *controller, step func()) (_ namespace, err error) {
		if _, err = c.startAdmin(step); err == nil {
			all, err = c.listNamespaces(last, step)
		}
		return namespace{}, err
	})
	if err == nil {
		c.close(block.ErrGone)
	}
	return all, err
}

func (c *controller) listNamespaces(last uint16, step func()) (all []block.Unit, err error) {
	for after := uint32(0); ; {
		step()
		list, err := c.readIdentify(identifyActive, after)
		if err != nil {
			return all, fmt.Errorf("listing the namespaces: %w", err)
		}
		for ; len(list) >= 4; list = list[4:] {
			id := le.Uint32(list)
			if id <= after || id > uint32(last) { // the list ascends, and ends with 0
				return all, nil
			}
			step()
			ns, err := c.readNamespaceAt(id)
			u := block.Unit{Number: uint16(id), Info: ns.info, Path: block.Path{Portal: c.portal, State: ns.access.state()}}
			if err != nil {
				u.Path.State, u.Path.Why = "down", err.Error()
			}
			all, after = append(all, u), id
		}
	}
}
