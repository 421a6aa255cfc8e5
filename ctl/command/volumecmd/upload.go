package volumecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/config/vmimport"
	"ringo/ctl/cli"
	"ringo/ctl/localfile"
	"ringo/storage/diskimage"
	"ringo/storage/imagefile"
)

func uploadCommand() *cobra.Command {
	var format imageFormat
	return format.flag(&cobra.Command{
		Use: "upload FILE [POOL/NAME]", Args: cli.Between(1, 2), RunE: cli.OnNode(format.upload),
		Short: "upload a disk image or an ISO as a volume (default name: the file's)",
		Long: "Makes a volume of a raw disk, an ISO, or a qcow2, VMDK, VHD, VHDX or VDI image, each also compressed\n" +
			"by gzip, xz, zstd or bzip2. For a VMDK of several files, give its descriptor.",
	})
}

func (format *imageFormat) upload(cmd *cobra.Command, c *client.Client, args []string) error {
	f, err := cli.OpenImage(args[0])
	if err != nil {
		return err
	}
	defer f.Close()
	length, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	if length == 0 {
		return fmt.Errorf("%s: %w", args[0], localfile.ErrEmpty)
	}
	extents := &localfile.Folder{Context: cmd.Context(), Path: filepath.Dir(args[0])}
	defer extents.Close()
	content, converted := localfile.Cancelable(cmd.Context(), f), false
	if !format.raw {
		// The node checks too, but sees the end of a file only when all of it was sent.
		err := imagefile.CheckVolume(content, uint64(length))
		if converted = err != nil && converts(cmd.Context(), c); converted {
			var file diskimage.File
			if file, err = localfile.PrepareUpload(diskimage.NewFile(content, uint64(length)), extents.Open); file.Size() != uint64(length) {
				content, length = file, int64(file.Size())
			}
		}
		if errors.Is(err, imagefile.ErrFormat) && !errors.Is(err, imagefile.ErrAppliance) || errors.Is(err, imagefile.ErrTruncated) {
			return fmt.Errorf("%s: %w; --format raw takes the file as it is", args[0], err)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", args[0], err)
		}
	}
	localfile.WarnOfOverlays(cmd, args[0])
	var name string
	if len(args) == 2 {
		name = args[1]
	} else if name, err = volumeFor(cmd, c, args[0], converted); err != nil {
		return err
	}
	p := cli.NewProgress(cmd.ErrOrStderr(), name)
	defer p.End()
	if err := c.UploadAs(cmd.Context(), name, format.asked(), content, length, p.Show); err != nil {
		return err
	}
	return cli.Say(cmd, "%s", name)
}

// converts reports whether the node is known to convert images. An older one may store them as raw disks.
func converts(ctx context.Context, c *client.Client) bool {
	n, err := c.Node().Get(ctx)
	return err == nil && n.UploadFormats != ""
}

// maxVolumeName is the length of the longest name in a pool.
const maxVolumeName = 63

// volumeFor names a volume after its file, in the only pool that the node has.
func volumeFor(cmd *cobra.Command, c *client.Client, file string, decompressed bool) (string, error) {
	pools, err := c.Volumes().Pools(cmd.Context())
	if err != nil {
		return "", err
	}
	if len(pools) != 1 {
		return "", fmt.Errorf("%w: the node has %d pools; say where the volume goes, as POOL/NAME", cli.ErrUsage, len(pools))
	}
	base := filepath.Base(file)
	if inner := compressedImage.FindStringSubmatch(base); inner != nil && decompressed {
		base = inner[1]
	}
	name := vmimport.NameFrom(strings.TrimSuffix(base, filepath.Ext(base)), maxVolumeName)
	if name == "" {
		return "", fmt.Errorf("%w: no volume can be named after %q; give its name, as %s/NAME", cli.ErrUsage, file, pools[0].Name)
	}
	return pools[0].Name + "/" + name, nil
}

// compressedImage matches a file name that has two extensions to drop.
var compressedImage = regexp.MustCompile(`(?i)^(.*\.(?:raw|img|iso|qcow2|vmdk|vhdx?|vdi))\.(?:gz|xz|zst|bz2)$`)

// imageFormat is the flag that says how a file is read.
type imageFormat struct{ raw bool }

func (format *imageFormat) flag(c *cobra.Command) *cobra.Command {
	c.Flags().Var(format, "format", "auto: by the content, and unknown image formats are refused; raw: any file as it is")
	return c
}

func (format *imageFormat) Type() string { return "string" }

func (format *imageFormat) String() string { return cmp.Or(format.asked(), v1.FormatAuto) }

func (format *imageFormat) Set(s string) error {
	if s != v1.FormatAuto && s != v1.FormatRaw {
		return fmt.Errorf("expected %s or %s", v1.FormatAuto, v1.FormatRaw)
	}
	format.raw = s == v1.FormatRaw
	return nil
}

// asked leaves the default out, since older nodes refuse the field.
func (format *imageFormat) asked() string {
	if format.raw {
		return v1.FormatRaw
	}
	return ""
}
