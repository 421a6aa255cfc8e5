package guestagent

import (
	"bytes"
	"context"
	"encoding/json"
	"net/netip"
	"slices"
)

// MaxAddresses is how many of a guest's addresses are taken.
const MaxAddresses = 32

// Addresses returns the guest's IP addresses that others can reach, IPv4 addresses first.
func (c *Client) Addresses(ctx context.Context) ([]netip.Addr, error) {
	var all addresses
	err := c.converse(ctx, func(call caller) error {
		return call("guest-network-get-interfaces", nil, &all, ReplyTimeout)
	})
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(all, func(a, b netip.Addr) int { return a.BitLen() - b.BitLen() })
	return all, nil
}

// addresses decodes the agent's list one interface at a time, so that its length costs no memory.
type addresses []netip.Addr

// guestInterface is an entry of that list. encoding/json skips what an array has no room for.
type guestInterface struct {
	Addresses [2 * MaxAddresses]struct {
		Address span `json:"ip-address"`
	} `json:"ip-addresses"`
}

func (all *addresses) UnmarshalJSON(list []byte) error {
	d := json.NewDecoder(bytes.NewReader(list))
	if first, err := d.Token(); err != nil || first != nil && first != json.Delim('[') {
		return ErrReply
	}
	malformed := 0
	for i := new(guestInterface); d.More() && len(*all) < MaxAddresses && malformed < 1000; *i = (guestInterface{}) {
		if err := d.Decode(i); err != nil {
			return err
		}
		for _, x := range &i.Addresses {
			if x.Address != nil && !all.add(x.Address) {
				malformed++ // each allocates an error
			}
		}
	}
	return nil
}

// add takes a JSON string if it is a new global address, and reports whether it is an address at all.
func (all *addresses) add(quoted span) bool {
	const longest = 100 // with a zone
	if len(quoted) > longest {
		return false
	}
	text, _, _ := bytes.Cut(bytes.Trim(quoted, `"`), []byte("%"))
	a, err := netip.ParseAddr(string(text))
	if zoned := len(text) != len(quoted)-2; err == nil && !zoned && a.IsGlobalUnicast() && len(*all) < MaxAddresses && !slices.Contains(*all, a) {
		*all = append(*all, a)
	}
	return err == nil
}
