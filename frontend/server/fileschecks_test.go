package server_test

import (
	"io"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/internal/fileproto"
)

func TestADamagedFileCompletesNoZipFile(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		s.helpers.Answer = func(conn io.ReadWriter) {
			w := fileproto.NewWriter(conn)
			_ = w.Entry(fileproto.Entry{Name: "etc", Kind: fileproto.Folder}, 0)
			_ = w.Entry(fileproto.Entry{Name: "a", Kind: fileproto.File, Size: 9}, 1)
			_, _ = io.WriteString(w, "half")
			_ = w.Break(fileproto.Failure{Text: "it is damaged"})
			_ = w.End()
		}
		_, err := io.ReadAll(s.get("/v1/vms/demo/files/content?path=/etc&skip-unreadable=true").Body)
		require.ErrorIs(t, err, io.ErrUnexpectedEOF)

		stream, err := downloadFile(t.Context(), s.ann, "/etc", v1.FileFormatStream)
		require.NoError(t, err)
		require.Contains(t, stream, "it is damaged")
	})
}

func TestAZipFileHasNoAbsolutePathOfWindows(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		s.helpers.Answer = func(conn io.ReadWriter) {
			w := fileproto.NewWriter(conn)
			_ = w.Entry(fileproto.Entry{Name: "C:", Kind: fileproto.Folder}, 0)
			_ = w.End()
		}
		archive, err := downloadFile(t.Context(), s.ann, "/C:", "")
		require.NoError(t, err)
		require.Equal(t, map[string]string{"C%3A/": ""}, unzip(t, []byte(archive)))
	})
}

func TestAZipFileGivesItsMemoryBack(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		monday := s.takeSnapshot("monday")
		s.list(monday, "")
		synctest.Wait()
		before := s.Control.Heap.Used()
		_, err := downloadFile(t.Context(), monday, "/etc", "")
		require.NoError(t, err)
		synctest.Wait()
		require.Equal(t, before, s.Control.Heap.Used())
	})
}

func TestRequestsForOneHelperAreLimited(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		for range 8 {
			s.beginLarge(s.ann)
			synctest.Wait() // the next one writes the file anew
		}
		_, err := s.ann.List(t.Context(), "", "")
		require.Equal(t, errcode.TooMany, v1.CodeOf(err))
	})
}

func TestFilesAreNotReadFromADiskThatIsNotThere(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		s.takeSnapshot("monday")
		for _, snapshot := range []string{"", "monday"} {
			_, err := s.As("ann").Files(v1.FileSource{VM: "demo", Snapshot: snapshot, Disks: []int{0, 1}}).List(t.Context(), "", "")
			require.ErrorContains(t, err, "has no disk 1")
		}
		require.NoError(t, s.As("ann").Snapshots().Delete(t.Context(), "demo", "monday"), "the refusal has closed it")
	})
}
