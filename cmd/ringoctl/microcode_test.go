package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/x86/microcode/microcodetest"
)

// TestMicrocode gives the files as distributions have them.
func TestMicrocode(t *testing.T) {
	intel := microcodetest.Intel(6, 0x50654, 1, 64)
	amd := microcodetest.AMD(map[uint32]uint16{0x830f10: 1}, microcodetest.Patch{Revision: 7, Number: 1, Size: 64})
	for name, c := range map[string]struct {
		files map[string][]byte
		want  []string // in the bundle
		err   string
	}{
		"folders": {map[string][]byte{
			"microcode/intel-ucode/06-55-04": intel, "microcode/amd-ucode/microcode_amd_fam17h.bin": amd,
			"microcode/amd-ucode/README": []byte("text"), "microcode/amd-ucode/microcode_amd_fam17h.bin.asc": []byte("signature"),
		}, []string{"microcode/intel-ucode/06-55-04", "microcode/amd-ucode/microcode_amd_fam17h.bin"}, ""},
		"Linux's place":  {map[string][]byte{"kernel/x86/microcode/GenuineIntel.bin": intel}, []string{"kernel/x86/microcode/GenuineIntel.bin"}, ""},
		"in one file":    {map[string][]byte{"microcode": append(intel, intel...)}, []string{"microcode/microcode"}, ""},
		"other letters":  {map[string][]byte{"Microcode/06-55-04": intel}, []string{"microcode/06-55-04"}, ""},
		"a damaged file": {map[string][]byte{"microcode/good": intel, "microcode/06-55-04": intel[:100]}, nil, "microcode/06-55-04: unusable microcode at byte 0: the file ends"},
		"something else": {map[string][]byte{"microcode/notes.txt": []byte("look here")}, nil, "microcode/notes.txt: unusable microcode at byte 0: it is neither"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, file := sources(t), filepath.Join(t.TempDir(), "demo.bundle")
			for name, data := range c.files {
				path := filepath.Join(dir, name)
				require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
				require.NoError(t, os.WriteFile(path, data, 0o644))
			}
			code, _, errOut := call("bundle", "make", "-o", file, dir)
			if c.err != "" {
				require.Equal(t, exitFailed, code)
				require.Contains(t, errOut, c.err)
				require.NoFileExists(t, file)
				return
			}
			require.Equal(t, exitOK, code, errOut)
			out := ok(t, "bundle", "list", file)
			for _, name := range c.want {
				require.Contains(t, out, name+" ")
			}
			require.NotContains(t, out, "README")
			require.NotContains(t, out, ".asc")
			ok(t, "bundle", "check", file)
		})
	}
}
