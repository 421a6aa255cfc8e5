package console

import (
	"fmt"
	"slices"
	"strings"

	"ringo/api/v1"
)

// Destructive commands ask nothing: the console cannot tell a person from a script, whose next
// line would be taken for the answer. They print their usual line, and then what was lost and
// how to get it back.

// discard runs an operation that may delete or shrink a volume, and reports the loss.
func discard(k *Console, full, done string, f func() error) (result, error) {
	var loss string
	r, err := onVolume(k, full, done, func() error {
		before, _ := k.cfg.Control().Volumes.Find(full) // f has the error
		earlier := k.cfg.Control().Volumes.Trash()
		if err := f(); err != nil {
			return err
		}
		switch after, gone := k.cfg.Control().Volumes.Find(full); {
		case gone != nil:
			loss = fmt.Sprintf("  it had %s and took %s\n", size(before.Size), size(before.Used))
		case after.Size < before.Size:
			loss = fmt.Sprintf("  the last %s of its %s were cut off\n", size(before.Size-after.Size), size(before.Size))
		default:
			return nil
		}
		if users := before.UsedBy.List(); len(users) > 0 {
			loss += "  VMs that use it: " + strings.Join(users, ", ") + "\n"
		}
		loss += k.recovery(full, earlier)
		return nil
	})
	r.text += loss
	return r, err
}

// finalLoss ends the report of what the trash does not keep.
const finalLoss = "  this cannot be undone\n"

// recovery returns how to restore a volume, if the trash has gained it since it was as in earlier.
func (k *Console) recovery(full string, earlier []v1.Trashed) string {
	for _, x := range slices.Backward(k.cfg.Control().Volumes.Trash()) {
		if !strings.HasPrefix(full, x.Name) || slices.ContainsFunc(earlier, func(e v1.Trashed) bool { return e.ID == x.ID }) {
			continue
		}
		command := "volume restore " + x.ID
		poolName, _, _ := strings.Cut(full, "/")
		switch {
		case x.Shrunk:
			command += " " + poolName + "/NEW"
		case x.Name != full: // the trash has only the beginning of a long name
			command += " " + full
		}
		return fmt.Sprintf("  the trash keeps it as it was until %s, or until the pool is full\n  to get it back: %s\n", expiry(x), command)
	}
	return finalLoss
}
