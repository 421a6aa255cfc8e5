package try

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
)

// form creates the cluster and its VM, unless an earlier run has.
func (r *cluster) form(ctx context.Context) error {
	fmt.Fprintf(r.out, "%d nodes start.\n", len(r.nodes))
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	for i, s := range r.nodes {
		if err := s.await(ctx); err != nil {
			return fmt.Errorf("%s does not answer: %w; its console is in %s", s.name, err, s.machine.Log)
		}
		_, err := s.client.Cluster().Get(ctx)
		var none *v1.Error
		if !errors.As(err, &none) || none.Status != http.StatusNotFound {
			continue // already a member
		}
		if i == 0 {
			err = s.client.Cluster().Create(ctx, demoVM)
		} else {
			err = s.client.Cluster().Join(ctx, wireAddress(0))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	c := r.nodes[0].client
	if len(r.nodes) == 2 {
		if err := c.Cluster().SetQuorumDisk(ctx, quorumLUN); err != nil {
			return err
		}
	}
	if _, err := c.VMs().Get(ctx, demoVM); err == nil {
		return nil
	}
	if err := r.makeVolume(ctx, c); err != nil {
		return err
	}
	vm := v1.Definition{
		Name: demoVM, Machine: "ringo-4", Memory: 256 << 20, VCPUs: 2, Kernel: "vmlinuz-cloud", Initrd: "initramfs-demo.cpio", Cmdline: "console=ttyS0 quiet",
		Disks: []v1.DefinedDisk{{Volume: demoVolume}}, NICs: []v1.DefinedNIC{{Network: "lan"}},
	}
	_, err := c.VMs().Create(ctx, vm)
	if err == nil {
		err = c.VMs().Protect(ctx, demoVM, client.Any, v1.Protect{})
	}
	if err == nil {
		_, err = c.VMs().Act(ctx, demoVM, client.Any, v1.ActionStart)
	}
	return err
}

// makeVolume makes the cluster pool and the VM's volume, unless a run that was interrupted has.
func (r *cluster) makeVolume(ctx context.Context, c *client.Client) error {
	if _, err := c.Pools().Get(ctx, demoPool); err != nil {
		if _, err := c.Pools().Create(ctx, v1.NewClusterPool{Name: demoPool, LUNs: []string{"array1/1", "array2/1"}, Erase: true}); err != nil {
			return err
		}
	}
	if _, err := c.Volumes().Get(ctx, demoVolume); err == nil {
		return nil
	}
	f, err := os.Open(r.template)
	if err != nil {
		return err
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		return fmt.Errorf("%s: %w", r.template, err)
	}
	image, err := io.ReadAll(z) // an emulated node would take long for that
	if err != nil {
		return fmt.Errorf("%s: %w", r.template, err)
	}
	return c.Upload(ctx, demoVolume, bytes.NewReader(image), int64(len(image)), nil)
}

// await waits until a node answers.
func (s *node) await(ctx context.Context) error {
	for {
		_, err := s.client.Node().Get(ctx)
		if err == nil || ctx.Err() != nil {
			return err
		}
		select {
		case <-ctx.Done():
		case <-time.After(300 * time.Millisecond):
		}
	}
}
