package imagecheck

import (
	"bytes"
	"errors"
	"fmt"

	"ringo/api/bundle"
	"ringo/storage/imagefile"
)

// Problems lists the disks whose image is neither a raw disk nor a whole qcow2 image. One with
// format: raw may hold anything.
func Problems(b *bundle.Bundle) (all bundle.Problems) {
	checked := map[string]error{}
	for i := range b.VMs {
		v := &b.VMs[i]
		for j, d := range v.Disks {
			if d.Image == "" || d.Format == bundle.FormatRaw {
				continue
			}
			err, known := checked[d.Image]
			if !known {
				data, _ := b.File(d.Image)
				err = imagefile.CheckDisk(bytes.NewReader(data), uint64(len(data)))
				checked[d.Image] = err
			}
			if errors.Is(err, imagefile.ErrFormat) {
				err = fmt.Errorf("%w; format: raw takes the file as it is", err)
			}
			if err != nil {
				p := v.Problem("disks", bundle.ErrValue, "%s: %v", d.Image, err)
				p.Key += fmt.Sprintf("[%d].image", j)
				all = append(all, p)
			}
		}
	}
	return all
}
