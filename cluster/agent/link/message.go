package link

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"ringo/cluster/core"
)

// A message on the wire: its length in 4 bytes, little-endian, the cluster ID in 8, the generation
// in 8, the kind in 1, and the body. The body of a Raft message is the library's protobuf; any
// other is JSON.
const (
	kindNothing = 0
	kindRaft    = 'r'
	kindOther   = 'o'

	lengthSize = 4
	headerSize = 17
	maxMessage = 256 << 20 // the state of a large cluster
)

var (
	// ErrMessage says that the other node sent something else than a message.
	ErrMessage = errors.New("not a message of a cluster")
	// ErrForeign says that the other node is in another cluster.
	ErrForeign = errors.New("it belongs to another cluster")
)

// jsonMessage is the body of every message that is not Raft's.
type jsonMessage struct {
	Renew    *core.Renew       `json:"renew,omitempty"`
	Grant    *core.Grant       `json:"grant,omitempty"`
	Join     *core.Join        `json:"join,omitempty"`
	Welcome  *core.Welcome     `json:"welcome,omitempty"`
	Ask      []byte            `json:"ask,omitempty"`
	Probe    *core.Probe       `json:"probe,omitempty"`
	Standing *core.Standing    `json:"standing,omitempty"`
	Moved    map[string]string `json:"moved,omitempty"`
}

// encode gives a message with its length before it.
func encode(cluster uint64, m *core.Message) ([]byte, error) {
	b := make([]byte, lengthSize+headerSize, 256)
	binary.LittleEndian.PutUint64(b[lengthSize:], cluster)
	binary.LittleEndian.PutUint64(b[lengthSize+8:], m.Generation)
	var err error
	switch {
	case m.Raft != nil:
		b[lengthSize+headerSize-1] = kindRaft
		b, err = proto.MarshalOptions{}.MarshalAppend(b, m.Raft)
	case m.Renew != nil || m.Grant != nil || m.Join != nil || m.Welcome != nil || m.Ask != nil || m.Probe != nil || m.Standing != nil || m.Moved != nil:
		b[lengthSize+headerSize-1] = kindOther
		var text []byte
		text, err = json.Marshal(jsonMessage{m.Renew, m.Grant, m.Join, m.Welcome, m.Ask, m.Probe, m.Standing, m.Moved})
		b = append(b, text...)
	}
	if len(b)-lengthSize > maxMessage {
		return nil, fmt.Errorf("%w: it has %d bytes, and at most %d go", ErrMessage, len(b)-lengthSize, maxMessage)
	}
	binary.LittleEndian.PutUint32(b, uint32(len(b)-lengthSize))
	return b, err
}

// read takes one message of a cluster from a connection.
func read(r io.Reader, cluster uint64) (*core.Message, error) {
	var size [lengthSize]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	n := binary.LittleEndian.Uint32(size[:])
	if n < headerSize || n > maxMessage {
		return nil, fmt.Errorf("%w: it would have %d bytes", ErrMessage, n)
	}
	// The buffer grows with the data that arrives, not by the announced length.
	b, err := io.ReadAll(io.LimitReader(r, int64(n)))
	if err != nil {
		return nil, err
	}
	if len(b) < int(n) {
		return nil, io.ErrUnexpectedEOF
	}
	if binary.LittleEndian.Uint64(b) != cluster {
		return nil, ErrForeign
	}
	return decode(b)
}

func decode(b []byte) (*core.Message, error) {
	m := &core.Message{Generation: binary.LittleEndian.Uint64(b[8:])}
	kind, b := b[headerSize-1], b[headerSize:]
	var err error
	switch kind {
	case kindNothing:
	case kindRaft:
		m.Raft = &raftpb.Message{}
		err = proto.Unmarshal(b, m.Raft)
	case kindOther:
		var o jsonMessage
		err = json.Unmarshal(b, &o)
		m.Renew = o.Renew
		m.Grant = o.Grant
		m.Join = o.Join
		m.Welcome = o.Welcome
		m.Ask = o.Ask
		m.Probe = o.Probe
		m.Standing = o.Standing
		m.Moved = o.Moved
	default:
		return nil, fmt.Errorf("%w: kind %q", ErrMessage, kind)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMessage, err)
	}
	return m, nil
}
