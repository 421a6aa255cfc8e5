package link

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBook(t *testing.T) {
	b := NewAddressBook("7443", map[string][]string{"a": {"10.0.0.1", "10.1.0.1"}})
	require.Equal(t, []string{"10.0.0.1", "10.1.0.1"}, b.Addresses("a"))
	require.Empty(t, b.Addresses("b"))
	b.SawAddress("a", &net.TCPAddr{IP: net.IPv4(10, 1, 0, 1), Port: 3000})
	require.Len(t, b.Addresses("a"), 2)
	b.SawAddress("a", &net.TCPAddr{IP: net.IPv4(10, 1, 0, 7), Port: 3000})
	require.Equal(t, []string{"10.0.0.1", "10.1.0.1", "10.1.0.7"}, b.Addresses("a"), "it has another address now")
	require.False(t, b.Update(map[string][]string{"a": {"10.0.0.1", "10.1.0.1"}}))
	require.True(t, b.Update(map[string][]string{"a": {"10.0.0.1", "10.1.0.7"}}))
	require.Len(t, b.Addresses("a"), 2)
	require.Equal(t, "10.0.0.1:7443", b.Dialable("10.0.0.1"))
	require.Equal(t, "[fd00::1]:7443", b.Dialable("fd00::1"))
	require.Equal(t, "10.0.0.1:99", b.Dialable("10.0.0.1:99"))
}
