package nbdbridge

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	v1 "ringo/api/v1"
)

// Checkpoint is the state of a VM's disks that a run has served. Its text is NAME@TIME@DISKS.
type Checkpoint struct {
	v1.SnapshotRef
	// Disks are the numbers of the disks that were served. The snapshot also has the skipped ones, but the program has no
	// copy of them to which it could apply changes.
	Disks []int
}

// ParseCheckpoint reads the text of a checkpoint.
func ParseCheckpoint(text string) (Checkpoint, error) {
	wrong := fmt.Errorf("found %.100q, expected the checkpoint that an earlier run has printed", text)
	parts := strings.Split(text, "@")
	if len(parts) != 3 || !strings.HasPrefix(parts[0], v1.BackupSnapshot) || parts[1] == "" {
		return Checkpoint{}, wrong
	}
	c := Checkpoint{SnapshotRef: v1.SnapshotRef{Name: parts[0], ID: parts[1]}}
	for word := range strings.SplitSeq(parts[2], ",") {
		number, err := strconv.ParseUint(word, 10, 8)
		if err != nil {
			return Checkpoint{}, wrong
		}
		c.Disks = append(c.Disks, int(number))
	}
	return c, nil
}

func (c Checkpoint) String() string {
	var numbers []string
	for _, n := range c.Disks {
		numbers = append(numbers, strconv.Itoa(n))
	}
	return c.Name + "@" + c.ID + "@" + strings.Join(numbers, ",")
}

// whyFull returns why a disk's changes since the checkpoint cannot be used, or "" if they can.
func (c Checkpoint) whyFull(d v1.ExportDisk) string {
	switch {
	case c.Name == "":
		return "no checkpoint was named"
	case d.Extent == 0 && d.NoChanges != "":
		return d.NoChanges
	case d.Extent == 0 || d.Was == nil:
		return "its changes are not known"
	case *d.Was != d.Number: // the program's copy under this name is of another disk
		return fmt.Sprintf("it was disk %d at the checkpoint", *d.Was)
	case !slices.Contains(c.Disks, d.Number):
		return "it was not served at the checkpoint"
	}
	return ""
}

// The bounds of a key's length. The upper one is the API's.
const minKey, maxKey = 16, 128

// LoadKey returns the key in a file. It makes the file with a random key if there is none.
func LoadKey(name string) (key string, made bool, err error) {
	f, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		key = rand.Text()
		return key, true, saveKey(name, key)
	}
	if err != nil {
		return "", false, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, 2*maxKey))
	if err != nil {
		return "", false, err
	}
	key = strings.TrimSpace(string(text))
	if len(key) < minKey || len(key) > maxKey || strings.ContainsFunc(key, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", false, fmt.Errorf("%s has no key: expected one word of %d to %d ASCII characters; name a new file to get one", name, minKey, maxKey)
	}
	return key, false, nil
}

func saveKey(name, key string) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(key + "\n")
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(name))
	}
	return nil
}
