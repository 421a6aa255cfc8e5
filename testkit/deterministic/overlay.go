package deterministic

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// Edit replaces the one occurrence of Old in a source file, for one build.
type Edit struct{ File, Old, New string }

// Apply returns the changed text, or an error if the edit no longer fits the file.
func (e Edit) Apply(text string) (string, error) {
	if n := strings.Count(text, e.Old); n != 1 {
		return "", fmt.Errorf("%s has %q %d times, not once: adapt the edit", e.File, e.Old, n)
	}
	return strings.Replace(text, e.Old, e.New, 1), nil
}

// before is an edit that puts one line of code at the beginning of a function.
func before(file, signature, code string) Edit {
	return Edit{file, "\n" + signature + " {\n", "\n" + signature + " { " + code + "\n"}
}

// splitMix64 returns the next number of the generator.
const splitMix64 = "globalRand.bubble += 0x9e3779b97f4a7c15; z := globalRand.bubble; " +
	"z = (z ^ z>>30) * 0xbf58476d1ce4e5b9; z = (z ^ z>>27) * 0x94d049bb133111eb; return z ^ z>>31"

// always is true, but the compiler does not know it and keeps the code that follows.
const always = "getg() != nil"

// runtimeEdits change files of package runtime. They move no line, and add or remove no symbol, so the
// runtime's export data stays the same. Then only the packages that import it directly are compiled again.
var runtimeEdits = []Edit{
	// The keys of hash functions and the address of the heap.
	{"rand.go", "globalRand.state.Init(*seed)", "clear(seed[:]); seed[0] = 1; globalRand.state.Init(*seed)"},
	// Maps, math/rand, select and timers. The runtime's generators belong to threads, which vary.
	{"rand.go", "var globalRand struct {", "var globalRand struct { bubble uint64"},
	before("rand.go", "func rand() uint64", "if getg().bubble != nil { "+splitMix64+" }"),
	{"select.go", "j := cheaprandn(uint32(norder + 1))", "j := uint32(rand() % uint64(norder+1))"},
	{"time.go", "t.rand = cheaprand()", "t.rand = uint32(rand())"},
	// The caches of type assertions and switches grow at random, which would move the addresses that are keys of maps.
	before("iface.go", "func buildTypeAssertCache(oldC *abi.TypeAssertCache, typ *_type, tab *itab) *abi.TypeAssertCache",
		"if getg().bubble != nil { return oldC }"),
	before("iface.go", "func buildInterfaceSwitchCache(oldC *abi.InterfaceSwitchCache, typ *_type, case_ int, tab *itab) *abi.InterfaceSwitchCache",
		"if getg().bubble != nil { return oldC }"),
	// No goroutine loses its processor because of real time.
	before("proc.go", "func retake(now int64) uint32", "if "+always+" { return 0 }"),
	// Nor does real time decide who gets a mutex.
	before("sema.go", "func internal_sync_nanotime() int64", "if getg().bubble != nil { return 1 }"),
	// New threads allocate at moments of their own, which would move addresses too.
	before("proc.go", "func LockOSThread()", "if "+always+" { return }"),
	before("proc.go", "func lockOSThread()", "if "+always+" { return }"),
	before("proc.go", "func unlockOSThread()", "if "+always+" { return }"),
	// This one only saves time. A run never collects its garbage, so its heap grows by gigabytes, and each new page
	// costs a fault.
	{"mem_linux.go", "if debug.disablethp != 0 {", "sysHugePageOS(v, n); if debug.disablethp != 0 {"},
}

// writeOverlay writes the changed files into dir, and returns the file for go's -overlay.
func writeOverlay(goroot, dir string, more []Edit) (string, error) {
	runtime := filepath.Join(goroot, "src", "runtime")
	edits := slices.Clone(runtimeEdits)
	for i := range edits {
		edits[i].File = filepath.Join(runtime, edits[i].File)
	}
	texts := map[string]string{}
	for _, e := range append(edits, more...) {
		file, err := filepath.Abs(e.File)
		if err != nil {
			return "", err
		}
		if _, ok := texts[file]; !ok {
			data, err := os.ReadFile(file)
			if err != nil {
				return "", err
			}
			texts[file] = string(data)
		}
		if texts[file], err = e.Apply(texts[file]); err != nil {
			return "", err
		}
	}
	if err := addTestImports(texts); err != nil {
		return "", err
	}
	return WriteOverlay(dir, texts)
}

// addTestImports adds a file to the package in the working directory, which imports all that its tests import.
// With a profile, the go command would otherwise compile those packages again, although they are in its cache.
func addTestImports(texts map[string]string) error {
	const template = `package {{.Name}}{{range .TestImports}}; import _ "{{.}}"{{end}}`
	source, err := exec.Command("go", "list", "-f", template).Output()
	if err != nil {
		return fmt.Errorf("go list: %w", err)
	}
	file, err := filepath.Abs("testimports.go")
	if err != nil {
		return err
	}
	texts[file] = string(source)
	return nil
}

// WriteOverlay writes texts for some files, by their absolute names, into dir, and returns the file for go's -overlay.
func WriteOverlay(dir string, texts map[string]string) (string, error) {
	replace := map[string]string{}
	for file, text := range texts {
		replace[file] = filepath.Join(dir, fmt.Sprint(len(replace), ".go"))
		if err := os.WriteFile(replace[file], []byte(text), 0o600); err != nil {
			return "", err
		}
	}
	data, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(dir, "overlay.json")
	return overlay, os.WriteFile(overlay, data, 0o600)
}
