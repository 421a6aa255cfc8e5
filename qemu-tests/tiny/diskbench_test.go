package tiny

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDiskBench(t *testing.T) {
	for device, guest := range map[string]func(string, int) []byte{"nvme,serial=1": NVMeBench, "ide-hd,bus=ide.0": AHCIBench} {
		out, code := run(t, guest("read", 100), "-machine", "q35", "-drive", "if=none,id=d,driver=null-co,size=64M", "-device", device+",drive=d")
		require.Equal(t, ExitOK, code, out)
		require.Regexp(t, `bench read \d+\n`, out)
	}
}
