package deterministic

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/testkit/tier"
)

// choices prints the outcome of every kind of choice that Go leaves open.
func choices(*testing.T) {
	var order []int
	var mu sync.Mutex
	note := func(n int) {
		mu.Lock()
		order = append(order, n)
		mu.Unlock()
	}
	ready := make(chan int)
	close(ready)
	byNumber, byAddress := map[int]int{}, map[*[4]int]int{}
	var all sync.WaitGroup
	for i := range 100 {
		byNumber[i], byAddress[new([4]int)] = i, i
		all.Go(func() {
			time.Sleep(time.Second)
			note(i)
			select {
			case <-ready:
				note(-1)
			case <-ready:
				note(-2)
			}
			for n := 0; i%50 == 0 && n < 50_000; n++ { // long enough to be preempted
				_ = fmt.Sprint(n, 1.5, time.Second)
			}
			note(i)
		})
	}
	all.Wait()
	fmt.Println(order, slices.Collect(maps.Values(byNumber)), slices.Collect(maps.Values(byAddress)), rand.Uint64())
}

func TestSameEveryTime(t *testing.T) {
	if Active() {
		synctest.Test(t, choices)
		return
	}
	twice := func(run func() ([]byte, error)) (out [2]string) {
		for i := range out {
			text, err := run()
			require.NoError(t, err, "%s", text)
			out[i] = string(text)
		}
		return out
	}
	plain := twice(func() ([]byte, error) {
		again := exec.Command(os.Args[0], "-test.run", t.Name())
		again.Env = []string{marker + "=1"}
		return again.CombinedOutput()
	})
	require.NotEqual(t, plain[0], plain[1], "with Go's own runtime")

	b, err := Build(t.Context(), t.TempDir())
	require.NoError(t, err)
	fixed := twice(func() ([]byte, error) { return b.Run(t.Context(), t.Name()) })
	require.Equal(t, fixed[0], fixed[1])
}

func TestCompilerFlagsOfTheEnvironmentAreIgnored(t *testing.T) {
	build := func(flags string) [sha256.Size]byte {
		t.Setenv("GOFLAGS", flags)
		b, err := Build(t.Context(), t.TempDir())
		require.NoError(t, err)
		data, err := os.ReadFile(b.path)
		require.NoError(t, err)
		return sha256.Sum256(data)
	}
	require.Equal(t, build("-buildvcs=false"), build("-buildvcs=false -gcflags=-l"))
}

// TestCompiledPackagesAreShared: otherwise "make test" compiles the whole node once more.
func TestCompiledPackagesAreShared(t *testing.T) {
	tier.DependsOn(t, "../../scripts/with-test-flags.sh")
	list := []string{"-export", "-f", "{{.Export}}", "runtime", "go/token"}
	files := func(cmd *exec.Cmd) []string {
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return strings.Split(string(out), "\n")
	}
	cmd, err := command(t.Context(), t.TempDir(), nil, "list", list...)
	require.NoError(t, err)
	changed := files(cmd)
	plain := files(exec.Command("../../scripts/with-test-flags.sh", slices.Concat([]string{"go", "list"}, list)...))
	require.NotEqual(t, plain[0], changed[0], "the runtime")
	require.Equal(t, plain[1], changed[1], "a package that imports it through sync")
}

// The go command marks a package that it compiles for one test alone with that test's name.
func TestImportsOfTestsAreNotCompiledAgain(t *testing.T) {
	cmd, err := command(t.Context(), t.TempDir(), nil, "list", "-test", "-deps")
	require.NoError(t, err)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, strings.Split(string(out), "\n"), "github.com/stretchr/testify/require")
}

func TestAnotherRuntimeIsReported(t *testing.T) {
	goroot := t.TempDir()
	require.NoError(t, os.MkdirAll(goroot+"/src/runtime", 0o700))
	require.NoError(t, os.WriteFile(goroot+"/src/runtime/rand.go", []byte("package runtime\n"), 0o600))
	_, err := writeOverlay(goroot, t.TempDir(), nil)
	require.ErrorContains(t, err, `runtime/rand.go has "globalRand.state.Init(*seed)" 0 times`)
}
