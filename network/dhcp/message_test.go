package dhcp

import (
	"encoding/binary"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// leaseOf reads an ACK with these fields.
func leaseOf(t *testing.T, options, file, sname []byte) *Lease {
	b := make([]byte, atOptions)
	b[0] = bootReply
	copy(b[atYours:], []byte{10, 0, 0, 7})
	copy(b[atHardware:], hardware[:])
	copy(b[44:], sname)
	copy(b[108:], file)
	binary.BigEndian.PutUint32(b[atCookie:], cookie)
	b = append(b, optKind, 1, byte(ack), optServer, 4, 10, 0, 0, 1, optMask, 4, 255, 255, 255, 0)
	m, err := read(append(append(b, options...), optEnd), hardware)
	require.NoError(t, err)
	l, ok := m.lease()
	require.True(t, ok)
	return l
}

func TestOptionOverload(t *testing.T) {
	file := []byte{optRouters, 4, 10, 0, 0, 1, optDNS, 4, 10, 0, 0, 2, optEnd}
	sname := []byte{optDNS, 4, 10, 0, 0, 3, optEnd}
	for overload, want := range []string{"[] []", "[10.0.0.1] [10.0.0.2]", "[] [10.0.0.3]", "[10.0.0.1] [10.0.0.2 10.0.0.3]"} {
		l := leaseOf(t, []byte{52, 1, byte(overload)}, file, sname)
		require.Equal(t, want, fmt.Sprint(l.Gateways, l.DNS))
	}
}

func TestClasslessRoutes(t *testing.T) {
	for _, c := range []struct {
		option []byte
		want   string
	}{
		{[]byte{0, 10, 0, 0, 9, 0, 10, 0, 0, 8}, "[10.0.0.9] []"},
		{[]byte{12, 172, 17, 10, 0, 0, 9}, "[10.0.0.1] [{172.16.0.0/12 10.0.0.9}]"},
		{[]byte{32, 192, 0, 2, 1, 0, 0, 0, 0, 0, 192, 0, 2, 1}, "[192.0.2.1] [{192.0.2.1/32 invalid IP}]"},
		{[]byte{0, 224, 0, 0, 1}, "[10.0.0.1] []"},
		{[]byte{0, 10, 0, 0, 9, 24, 192, 0, 2, 10}, "[10.0.0.1] []"},
		{[]byte{33, 1, 2, 3, 4, 5, 10, 0, 0, 9}, "[10.0.0.1] []"},
	} {
		l := leaseOf(t, append([]byte{optRouters, 4, 10, 0, 0, 1, 121, byte(len(c.option))}, c.option...), nil, nil)
		require.Equal(t, c.want, fmt.Sprint(l.Gateways, l.Routes), "%v", c.option)
		require.Equal(t, c.want == "[10.0.0.1] []", l.same(leaseOf(t, []byte{optRouters, 4, 10, 0, 0, 1}, nil, nil)))
	}
	asked := &message{options: map[byte][]byte{}}
	require.True(t, asked.readOptions((&query{kind: discover}).write(hardware)[atOptions:]))
	require.Contains(t, string(asked.options[optWanted]), "\x79\x03", "121 comes before the router option")
}
