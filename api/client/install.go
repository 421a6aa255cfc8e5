package client

import (
	"context"
	"io"
	"net/http"
	"time"

	"ringo/api/v1"
)

// installTime is how long a node may take to write the stock image. Two slow sticks take minutes.
const installTime = 30 * time.Minute

// PlanInstall checks an installation, and says what it would erase.
func (n Node) PlanInstall(ctx context.Context, i v1.Install) (v1.InstallPlan, error) {
	return Get[v1.InstallPlan](ctx, n.c, "/v1/node/install?"+i.Encode())
}

// Install partitions a disk, and puts the stock image, the node's bundle, its
// state and a pool on it.
func (n Node) Install(ctx context.Context, i v1.Install, image io.Reader, size int64) error {
	c := n.c.withAnswerTime(installTime)
	defer c.Close()
	return c.Send(ctx, http.MethodPost, "/v1/node/install?"+i.Encode(), image, size, nil)
}

// ReplaceBootDisk starts a task that gives a node a second boot disk: as a mirror of its only one, or in place of a
// lost one. The new disk gets the boot medium, the settings and a copy of the pool.
func (n Node) ReplaceBootDisk(ctx context.Context, d v1.NewBootDisk) (v1.Task, error) {
	var t v1.Task
	err := n.c.Do(ctx, http.MethodPost, "/v1/node/boot-disk", "", d, &t)
	return t, err
}

// SetBootOptions replaces the boot options of an installed node. Its next boot tries them.
func (n Node) SetBootOptions(ctx context.Context, options string) error {
	return n.c.Do(ctx, http.MethodPut, "/v1/node/boot-options", "", v1.BootOptions{Options: options}, nil)
}
