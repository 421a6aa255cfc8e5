package imagecheck

import (
	"bytes"
	"errors"
	"fmt"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/storage/imagefile"
	"ringo/storage/qcow2"
)

// Problems lists the disks whose image is neither a whole raw disk nor a whole qcow2 image that
// can be read. One with format: raw may hold anything.
func Problems(b *bundle.Bundle) bundle.Problems { return problems(b, false) }

// Verify is Problems, but takes the time to decompress every compressed cluster.
func Verify(b *bundle.Bundle) bundle.Problems { return problems(b, true) }

func problems(b *bundle.Bundle, inflate bool) (all bundle.Problems) {
	checked := map[bundle.Disk]error{}
	o := qcow2.CheckOptions{Inflate: inflate, Passed: map[*byte]bool{}} // many images may have one backing file
	for i := range b.VMs {
		v := &b.VMs[i]
		for j, d := range v.Disks {
			if d.Image == "" || d.Format == bundle.FormatRaw {
				continue
			}
			key := bundle.Disk{Image: d.Image, Format: d.Format}
			err, known := checked[key]
			if !known {
				err = check(b, &d, o)
				checked[key] = err
			}
			if err != nil {
				p := v.Problem("disks", bundle.ErrValue, "%s: %s", d.Image, advice.Text(err))
				p.VM, p.Key = v.Name, p.Key+fmt.Sprintf("[%d].image", j)
				all = append(all, p)
			}
		}
	}
	return all
}

func check(b *bundle.Bundle, d *bundle.Disk, o qcow2.CheckOptions) error {
	data, _ := b.File(d.Image)
	o.Backing = func(name string) ([]byte, error) {
		if below, ok := b.Backing(d.Image, name); ok {
			return below, nil
		}
		return nil, bundle.ErrNoFile
	}
	err := imagefile.CheckDisk(bytes.NewReader(data), uint64(len(data)), o)
	if errors.Is(err, imagefile.ErrFormat) || errors.Is(err, imagefile.ErrTruncated) {
		return fmt.Errorf("%w; format: raw takes the file as it is", err)
	}
	return err
}
