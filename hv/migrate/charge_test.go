package migrate

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory/budget"
	"ringo/testkit/alloctest"
)

// script is a source that sends its messages without waiting for answers.
type script struct {
	io.Reader
	answers bytes.Buffer
}

func (s *script) Write(p []byte) (int, error) { return s.answers.Write(p) }

func framed(k kind, body []byte) []byte {
	return append(binary.LittleEndian.AppendUint32([]byte{byte(k)}, uint32(len(body))), body...)
}

func framedHello(h Hello) []byte {
	h.Version = h.version()
	text, _ := json.Marshal(h)
	return framed(kindHello, text)
}

func TestDestinationTakesNoMoreThanItsBudget(t *testing.T) {
	const mib = 1 << 20
	hello, state := framedHello(Hello{ID: "a", PostCopy: true}), framed(kindState, make([]byte, 24*mib))
	ranges := framed(kindPostponed, bytes.Repeat([]byte{8: 0, 9: 0x10, 15: 0}, mib/rangeBytes))
	for _, c := range []struct {
		budget uint64
		sent   [][]byte
		want   string
		told   bool
	}{
		{32 * mib, [][]byte{hello, state}, "none left for the VM's state", true},
		{8 * mib, [][]byte{hello, ranges, ranges, ranges}, "none left for the ranges", false},
		{mib, [][]byte{framedHello(Hello{Machine: make([]byte, mib)})}, "none left for the first message", true},
		{mib, [][]byte{framedHello(Hello{Definition: "[" + strings.Repeat("a,", 8000) + "]"})}, "none left for the VM's definition", true},
		{mib, [][]byte{framed(kindAsk, []byte(`{"id": "`+strings.Repeat("a", 1000)+`"}`))}, "an ID of 1000 bytes", true},
		{99 * mib, [][]byte{hello, framed(kindState, nil), state}, "a message 's' of", false},
	} {
		target := &Destination{Host: &place{vm: new(copied)}, Heap: budget.Fixed(c.budget)}
		source := &script{Reader: bytes.NewReader(bytes.Join(c.sent, nil))}
		alloctest.Within(t, 12*mib, func() { require.ErrorContains(t, target.Serve(source), c.want) })
		require.Equal(t, c.told, strings.Contains(source.answers.String(), c.want), c.want)
		require.Zero(t, target.Heap.Used(), c.want)
	}

	host := &place{vm: new(copied)}
	target := &Destination{Host: host, Heap: budget.Fixed(48 * mib)}
	require.NoError(t, target.Serve(&script{Reader: bytes.NewReader(bytes.Join([][]byte{hello, state, framed(kindGo, []byte{1})}, nil))}))
	require.Len(t, host.vm.state, 24*mib)
	require.Zero(t, target.Heap.Used())
}
