package migrate

import (
	"fmt"

	"ringo/hv"
	"ringo/memory"
)

// contentFields are the sizes of the numbers with which the messages of content begin.
var contentFields = map[kind][]int{kindMemory: {8}, kindZeroMemory: {8, 8}, kindDisk: {4, 8}, kindZeroDisk: {4, 8, 8}}

// contentReader has the buffers for the content of one connection.
type contentReader struct{ message, plain []byte }

// receive writes content to the VM until another message comes, and returns that.
func (r *contentReader) receive(l *stream, vm hv.Content) (kind, []byte, error) {
	if r.message == nil {
		r.message = make([]byte, maxMessage)
	}
	for {
		k, p, err := l.receiveAlive(r.message, func() {})
		if err != nil || k != kindCompressed && contentFields[k] == nil {
			return k, p, err
		}
		if k == kindCompressed && r.plain == nil {
			r.plain = make([]byte, maxChunk)
		}
		if err := applyContent(vm, k, p, r.plain); err != nil {
			return 0, nil, err
		}
	}
}

// applyContent writes a chunk to the VM. plain is the buffer for decompression.
func applyContent(vm hv.Content, k kind, p, plain []byte) error {
	packed := k == kindCompressed
	if packed && len(p) == 0 {
		return fmt.Errorf("%w: nothing, compressed", ErrProtocol)
	} else if packed {
		k, p = kind(p[0]), p[1:]
		if k != kindMemory && k != kindDisk {
			return fmt.Errorf("%w: %q, compressed", ErrProtocol, k)
		}
	}
	n, rest, err := decodeUints(p, contentFields[k]...)
	if err == nil && packed {
		rest, err = decompress(plain, rest)
	}
	switch {
	case err != nil:
		return err
	case k == kindMemory:
		return vm.Memory(memory.GPA(n[0]), rest)
	case k == kindZeroMemory:
		return vm.ZeroMemory(memory.GPA(n[0]), n[1])
	case k == kindDisk:
		return vm.Disk(int(n[0]), n[1], rest)
	default:
		return vm.ZeroDisk(int(n[0]), n[1], n[2])
	}
}
