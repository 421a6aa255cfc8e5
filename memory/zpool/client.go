package zpool

import (
	"sync/atomic"

	"ringo/memory"
)

// Client is the memory.Store of one VM.
type Client struct {
	pool  *Pool
	group *group // nil without one

	bytes, shared atomic.Int64
}

var _ memory.Store = (*Client)(nil)

// group is a trust group while it has clients.
type group struct {
	name    string
	id      uint32
	clients int
}

// NewClient makes the store of a VM. Its pages are deduplicated within its trust group, unless the group's name is "".
func (p *Pool) NewClient(name string) *Client {
	c := &Client{pool: p}
	if name == "" {
		return c
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.group = p.groups[name]; c.group == nil {
		p.groupID++
		c.group = &group{name: name, id: p.groupID}
		p.groups[name] = c.group
	}
	c.group.clients++
	return c
}

// Close ends a client that holds no page.
func (c *Client) Close() {
	c.pool.mu.Lock()
	defer c.pool.mu.Unlock()
	if g := c.group; g != nil {
		g.clients--
		if g.clients == 0 {
			delete(c.pool.groups, g.name)
		}
	}
}

// Put implements memory.Store.
func (c *Client) Put(page []byte) (memory.Handle, error) {
	var group uint32
	if c.group != nil {
		group = c.group.id
	}
	h, err := c.pool.put(group, page)
	if err != nil {
		return 0, err
	}
	c.count(h, 1)
	return h, nil
}

// Get implements memory.Store.
func (c *Client) Get(h memory.Handle, page []byte) error { return c.pool.get(h, page) }

// Free implements memory.Store.
func (c *Client) Free(h memory.Handle) {
	s, x := c.pool.object(h)
	s.free(x)
	c.count(h, -1)
}

func (c *Client) count(h memory.Handle, pages int) {
	s, _ := c.pool.object(h)
	if h&foundBit != 0 {
		c.shared.Add(int64(pages * pageSize))
	} else {
		c.bytes.Add(int64(pages * s.size))
	}
}

// Bytes is the compressed size of the client's pages, without the Shared ones.
func (c *Client) Bytes() uint64 { return uint64(c.bytes.Load()) }

// Shared is the size of the client's pages that its group had in the pool already.
func (c *Client) Shared() uint64 { return uint64(c.shared.Load()) }
