package cases

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestTryCluster does what the README says of the demonstration's cluster: its VM comes back
// when its node loses the power, and all of it is there the next time. So it is with two nodes and a tie-break on the SAN.
func TestTryCluster(t *testing.T) {
	schedule(t)
	reserve(t, 3)
	root := install(t)
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	for _, nodes := range []string{"3", "3", "2"} {
		c := exec.CommandContext(ctx, filepath.Join(root, "usr/bin/ringoctl"), "try", "--accel", accel, "--nodes", nodes, "--data", filepath.Join(root, "data"+nodes))
		c.Cancel = func() error { return c.Process.Signal(os.Interrupt) } // the machines end with it
		c.WaitDelay = 20 * time.Second
		c.Stderr = os.Stderr
		keyboard, err := c.StdinPipe()
		require.NoError(t, err)
		out, err := c.StdoutPipe()
		require.NoError(t, err)
		require.NoError(t, c.Start())
		lines := bufio.NewScanner(out)
		until := func(pattern, ask string) string {
			want, last := regexp.MustCompile(pattern), ""
			if ask != "" {
				asking, stop := context.WithCancel(ctx)
				defer stop()
				go func() {
					for asking.Err() == nil {
						_, _ = io.WriteString(keyboard, ask+"\n")
						time.Sleep(2 * time.Second)
					}
				}()
			}
			for lines.Scan() {
				if found := want.FindStringSubmatch(lines.Text()); found != nil {
					return found[len(found)-1]
				}
				last = lines.Text()
			}
			require.NoError(t, lines.Err())
			require.Fail(t, "never came", "%s; the last line was %q", pattern, last)
			return ""
		}
		until(`^Commands: `, "")
		node := until(`^demo +running +(node\d)`, "show")
		until(`^array2/1: .*`+node+` via node`, "cut "+node+"\nshow")
		until(`^array2/1: .*`+node+` direct`, "mend "+node+"\nshow")
		_, err = fmt.Fprintf(keyboard, "off %s\n", node)
		require.NoError(t, err)
		others := map[string]string{"node1": "[23]", "node2": "[13]", "node3": "[12]"}[node]
		until(`^demo +running +node`+others, "show")
		until(`^shared/demo on array1/1: stale`, "off array1\nshow")
		_, err = fmt.Fprintf(keyboard, "on %s\nquit\n", node)
		require.NoError(t, err)
		go func() { _, _ = io.Copy(io.Discard, out) }()
		require.NoError(t, c.Wait())
	}
}
