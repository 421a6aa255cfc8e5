package target

import (
	"errors"
	"io/fs"
	"os"
	"path"

	"github.com/pkg/sftp"
)

// session is the file system behind one SSH connection.
type session struct {
	conn   *meter
	client *sftp.Client
	root   string
}

func (s *session) close()                  { _ = s.conn.Close() }
func (s *session) path(name string) string { return path.Join(s.root, name) }

func (s *session) remove(name string) error                  { return s.client.Remove(s.path(name)) }
func (s *session) removeDir(dir string) error                { return s.client.RemoveDirectory(s.path(dir)) }
func (s *session) stat(name string) (fs.FileInfo, error)     { return s.client.Stat(s.path(name)) }
func (s *session) readDir(dir string) ([]fs.FileInfo, error) { return s.client.ReadDir(s.path(dir)) }
func (s *session) makeDir(dir string) error                  { return s.client.Mkdir(s.path(dir)) }
func (s *session) makeRoot() error                           { return s.client.MkdirAll(s.root) }

func (s *session) has(extension string) bool {
	_, ok := s.client.HasExtension(extension + "@openssh.com")
	return ok
}

func (s *session) create(name string, data []byte) error {
	f, err := s.client.OpenFile(s.path(name), os.O_CREATE|os.O_EXCL|os.O_WRONLY)
	if err != nil {
		return err
	}
	if _, err = f.Write(data); err == nil && s.has("fsync") {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

func (s *session) read(name string, offset int64, p []byte) (int, error) {
	f, err := s.client.Open(s.path(name))
	if err != nil {
		return 0, err
	}
	n, err := f.ReadAt(p, offset)
	// The library may report a lost connection as the file's end, or the other way round.
	if closed := f.Close(); closed != nil {
		return 0, errors.New("the connection is lost")
	}
	if e, ok := errors.AsType[*sftp.StatusError](err); ok && e.FxCode() == sftp.ErrSSHFxFailure {
		return 0, ErrUnreadable
	}
	return n, err
}

func (s *session) rename(from, to string, exclusive bool) error {
	from, to = s.path(from), s.path(to)
	if !exclusive && s.has("posix-rename") {
		return s.client.PosixRename(from, to)
	}
	err := s.client.Rename(from, to) // it replaces nothing
	if _, refused := errors.AsType[*sftp.StatusError](err); refused && !exclusive && s.client.Remove(to) == nil {
		return s.client.Rename(from, to)
	}
	return err
}

// syncDir works with OpenSSH. Other servers refuse to open or to flush a directory.
func (s *session) syncDir(dir string) error {
	if !s.has("fsync") {
		return nil
	}
	f, err := s.client.Open(s.path(dir))
	if err == nil {
		err = errors.Join(f.Sync(), f.Close())
	}
	if _, refused := errors.AsType[*sftp.StatusError](err); refused || errors.Is(err, fs.ErrPermission) || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
