package restore

import (
	"archive/tar"
	"bytes"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/control/backup"
)

// tarOf has files whose content is their name, 1,000 times.
func tarOf(t *testing.T, names ...string) io.Reader {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, name := range names {
		require.NoError(t, w.WriteHeader(&tar.Header{Name: name, Size: 1000}))
		_, err := io.WriteString(w, strings.Repeat(name, 1000))
		require.NoError(t, err)
	}
	require.NoError(t, w.Close())
	return &b
}

func TestFileFeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f *fileFeed
		var got string
		var result error
		start := func() {
			f, got = newFileFeed(), ""
			go func() {
				defer f.close()
				result = f.fetch(t.Context(), []string{"a", "b", "c"}, func(i int, content io.Reader) error {
					data, err := io.ReadAll(content)
					if err == nil {
						got += string(data[:1]) + "012"[i:i+1]
					}
					return err
				})
			}()
		}
		send := func(turn uint64, files io.Reader, want ...string) v1.WantedFiles {
			w, err := f.send(t.Context(), turn, files)
			require.NoError(t, err)
			require.Equal(t, append([]string{}, want...), w.Files)
			return w
		}
		start()
		first := send(0, tarOf(t), "a", "b", "c")
		broken := io.MultiReader(io.LimitReader(tarOf(t, "a", "b", "c"), 2500), iotest.ErrReader(io.ErrUnexpectedEOF))
		send(first.Turn, broken, "b", "c")
		second := send(first.Turn, tarOf(t, "a", "b", "c"), "b", "c") // the client has not had the answer
		send(second.Turn, tarOf(t, "b", "c"))
		require.NoError(t, result)
		require.Equal(t, "a0b1c2", got)

		start()
		send(send(0, tarOf(t), "a", "b", "c").Turn, tarOf(t, "a", "c"))
		require.Equal(t, backup.Missing("b"), result)

		start()
		<-f.ended
		require.ErrorContains(t, result, "has sent nothing for 10 minutes")
	})
}
