package migrate

import (
	"bytes"
	"encoding/binary"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/testkit/alloctest"
)

func TestAnExcessiveFirstMessageIsRefusedCheaply(t *testing.T) {
	wide := "[" + strings.Repeat("{},", maxChunk/3) + "{}]"
	for want, sent := range map[string][]byte{
		"it began with a message of": binary.LittleEndian.AppendUint32([]byte{byte(kindState)}, maxState),
		"values":                     append(binary.LittleEndian.AppendUint32([]byte{byte(kindHello)}, uint32(len(wide))), wide...),
	} {
		alloctest.Within(t, 3*maxMessage, func() {
			err := new(Destination).Serve(bytes.NewBuffer(sent))
			require.ErrorIs(t, err, ErrProtocol)
			require.ErrorContains(t, err, want)
		})
	}
}
