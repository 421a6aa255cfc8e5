package filevm

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheCauseOfAStop(t *testing.T) {
	for output, want := range map[string]string{
		"": "it has printed nothing",
		"first\r\nmodule xfs: \x1b[2Jno room\r\n[ 1.0] reboot: Power down\r\n":                    "module xfs: ?[2Jno room",
		"kernel BUG at fs/ntfs3/inode.c:7!\nCall Trace:\nKernel panic - not syncing\nOffset: 0\n": "kernel BUG at fs/ntfs3/inode.c:7!",
	} {
		var c console
		for i := range len(output) {
			c.write([]byte{output[i]})
		}
		require.Equal(t, want, c.cause())
	}
}
