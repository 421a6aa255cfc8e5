package importcmd

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/config/vmimport"
	"ringo/ctl/cli"
	"ringo/ctl/command/vmcmd"
	"ringo/storage/diskimage"
)

// noVersion is the version of a source whose volume is never reused.
const noVersion = ""

// transferRecord is what this PC remembers of a volume until its VM is defined. It shows that an
// upload or a volume on the node has come from a certain state of a source.
type transferRecord struct {
	Source  string `json:"source"` // its version
	Upload  string `json:"upload"`
	Task    string `json:"task"`
	Version string `json:"version,omitempty"` // of the finished volume
}

func (m *importer) recordFile(volume string) (string, error) {
	dir, err := os.UserCacheDir()
	return filepath.Join(dir, "ringoctl", "imports", fmt.Sprintf("%x.json", sha256.Sum256([]byte(m.node+" "+volume)))), err
}

// readRecord returns an empty record if there is none.
func (m *importer) readRecord(volume string) (r transferRecord) {
	if file, err := m.recordFile(volume); err == nil {
		if text, err := cli.ReadFile(m.cmd.Context(), file, 4096); err != nil || json.Unmarshal(text, &r) != nil {
			return transferRecord{}
		}
	}
	return r
}

func (m *importer) writeRecord(volume string, r transferRecord) {
	file, err := m.recordFile(volume)
	if err == nil {
		text, _ := json.Marshal(r) // it has only strings
		if err = errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file+".new", text, 0o600)); err == nil {
			err = os.Rename(file+".new", file)
		}
	}
	if err != nil {
		cli.Note(m.cmd, "warning")("another run could not resume %s: %v", volume, err)
	}
}

func (m *importer) removeRecord(volume string) {
	if file, err := m.recordFile(volume); err == nil {
		_ = os.Remove(file) // one that stays matches no unused volume
	}
}

// owns reports whether the record's upload has made this volume or is making it, and no VM has it.
func (r transferRecord) owns(m *importer, v v1.Volume) (owns, finished bool) {
	if r.Task == "" || v.UsedBy != "" {
		return false, false
	}
	if r.Version != "" {
		return r.Version == v.Version, r.Version == v.Version
	}
	t, err := m.c.Tasks().Get(m.cmd.Context(), r.Task) // the node may have finished it alone
	if err != nil {
		return false, false
	}
	over, err := t.End()
	return err == nil, over && err == nil
}

// resume makes a volume, with what an earlier run has sent of the same version of its source.
func (m *importer) resume(v vmimport.Volume, source string) error {
	ctx, tell := m.cmd.Context(), cli.Note(m.cmd, v.Volume)
	record := m.readRecord(v.Volume)
	uploads, err := client.Get[[]v1.Upload](ctx, m.c, "/v1/uploads")
	if err != nil {
		return err
	}
	open := slices.IndexFunc(uploads, func(u v1.Upload) bool { return u.ID == record.Upload })
	existing, err := m.c.Volumes().Get(ctx, v.Volume)
	if err != nil && cli.ExitCode(err) != cli.ExitAbsent {
		return err
	}
	finished := false
	if err == nil {
		_, finished = record.owns(m, existing)
	}
	same := source != noVersion && record.Source == source
	var u v1.Upload
	switch {
	case same && finished:
		tell("was copied before")
		return nil
	case same && open >= 0:
		u = uploads[open]
		tell("resuming at %s of %s", cli.Size(u.Received), cli.Size(u.Size))
	default:
		if finished || open >= 0 {
			if source != noVersion {
				tell("the source has changed since the last run, so it is copied again")
			}
			if err := vmcmd.UndoUploads(ctx, m.c, []string{v.Volume}); err != nil {
				return err
			}
		}
		file := v1.NewUpload{Volume: v.Volume, Size: v.File.Size()}
		if v.Raw {
			file.Format = v1.FormatRaw
		}
		if u, err = m.c.BeginUpload(ctx, file); err != nil {
			return err
		}
		record = transferRecord{Source: source, Upload: u.ID, Task: u.Task}
		m.writeRecord(v.Volume, record)
		tell("copying %s from %.200q", cli.Size(u.Size), v.Name)
	}
	if err := m.send(u, v); err != nil {
		return err
	}
	made, err := m.c.Volumes().Get(ctx, v.Volume)
	record.Version = made.Version
	if err == nil {
		m.writeRecord(v.Volume, record)
	}
	return err
}

func (m *importer) send(u v1.Upload, v vmimport.Volume) error {
	ctx, fail := context.WithCancelCause(m.cmd.Context())
	defer fail(nil)
	p := cli.NewProgress(m.cmd.ErrOrStderr(), v.Volume)
	defer p.End()
	p.ResumedAt = u.Received
	err := m.c.ResumeUpload(ctx, u, sourceReader{v.File, fail}, p.Show)
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// sourceReader ends an upload at the first error of its source, which has done its own retries.
type sourceReader struct {
	diskimage.File
	fail context.CancelCauseFunc
}

func (r sourceReader) ReadAt(p []byte, offset int64) (int, error) {
	n, err := r.File.ReadAt(p, offset)
	if n < len(p) {
		r.fail(err)
	}
	return n, err
}
