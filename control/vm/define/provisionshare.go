package define

import (
	"context"
	"errors"
	"strings"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/node/storage/shares"
)

// checkShares fails if the ISO or image is missing from its share. It then marks an image as an upload, since both
// are planned alike.
func (p *provisioning) checkShares() error {
	if full, ok := strings.CutPrefix(p.ISO, bundle.SharePrefix); ok {
		if _, err := p.Node.Shares.Probe(full); err != nil {
			return fault.Field("iso", "%v", err)
		}
	}
	if p.Image == "" {
		return nil
	}
	full, ok := strings.CutPrefix(p.Image, bundle.SharePrefix)
	if !ok || bundle.CheckSharedFile(full) != nil {
		return fault.Field("image", "expected share:SHARE/PATH")
	}
	if p.Upload != "" {
		return errSources
	}
	ctx, cancel := context.WithTimeout(context.Background(), shares.ProbeTime)
	defer cancel()
	f, _, err := p.Node.Shares.OpenFile(ctx, full)
	if err != nil {
		return fault.Field("image", "%s: %v", full, shares.Silence(err))
	}
	f.Close()
	p.Upload = v1.UploadImage
	return nil
}

// fetchImage copies the image from its share to the VM's disk. It returns a new plan, because the firmware and the
// disk's size depend on the image's content.
func (p *provisioning) fetchImage(ctx context.Context, t *task.Task, n v1.Provision) (*provisioning, error) {
	if err := p.Fetches.Run(ctx, t, v1.Fetch{Volume: p.disk, URL: n.Image}); err != nil {
		p.Fetches.Discard(p.disk)
		e := fault.Describe("", err)
		return nil, advice.KeepRemedy(e.Code.Errorf("%s: %s", n.Image, e.Found), err)
	}
	n.Upload = v1.UploadImage
	n.Pool, _, _ = strings.Cut(p.disk, "/")
	next := &provisioning{Editor: p.Editor, Provision: n, made: []string{p.disk}}
	if err := next.plan(true); err != nil {
		return nil, errors.Join(fault.WithoutLines(err, next.fieldOf), p.Discard(next.made))
	}
	return next, nil
}
