package stackspeed

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"time"

	"ringo/network/ether"
	"ringo/network/stack"
	vswitch "ringo/network/switch"
)

// patience is how long a transfer may take, in a slow emulator too.
const patience = 5 * time.Minute

// Transfer sends n bytes from one stack to the other, through a switch, and says how long
// it took from the first byte to the last.
func Transfer(n int64) (took time.Duration, err error) {
	sw, err := vswitch.New(vswitch.Config{MTU: 1500})
	if err != nil {
		return 0, err
	}
	var ends [2]*stack.Stack
	for i := range ends {
		if ends[i], err = join(sw, byte(i+1)); err != nil {
			return 0, err
		}
		defer func() { err = errors.Join(err, ends[i].Close()) }()
	}
	l, err := ends[1].Listen(9)
	if err != nil {
		return 0, err
	}
	defer l.Close()
	received := make(chan error, 1)
	go func() {
		c, err := l.Accept()
		if err == nil {
			defer c.Close()
			var got int64
			if got, err = io.CopyBuffer(struct{ io.Writer }{io.Discard}, struct{ io.Reader }{c}, make([]byte, 256<<10)); err == nil && got != n {
				err = fmt.Errorf("%d bytes of %d have arrived", got, n)
			}
		}
		received <- err
	}()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	c, err := ends[0].Dial(ctx, stack.Bulk, "10.0.0.2:9")
	if err != nil {
		return 0, err
	}
	begin := time.Now()
	data := make([]byte, 256<<10)
	for left := n; left > 0 && err == nil; left -= int64(len(data)) {
		_, err = c.Write(data[:min(left, int64(len(data)))])
	}
	err = errors.Join(err, c.Close())
	select {
	case no := <-received:
		return time.Since(begin), errors.Join(err, no)
	case <-ctx.Done():
		return 0, errors.Join(err, ctx.Err())
	}
}

func join(sw *vswitch.Switch, last byte) (*stack.Stack, error) {
	mac := ether.MAC{2, 0, 0, 0, 0, last}
	p, err := sw.Add(vswitch.PortConfig{Name: mac.String(), MAC: mac})
	if err != nil {
		return nil, err
	}
	return stack.New(stack.Config{
		Link: p, MAC: mac, Addresses: []netip.Prefix{netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 0, 0, last}), 24)},
	})
}
