package imagecmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"ringo/api/errcode"
	"ringo/boot/driverpack"
	"ringo/ctl/cli"
	"ringo/internal/limits"
)

// AddFlags gives an update command the flags that Read uses.
func AddFlags(c *cobra.Command) *cobra.Command {
	c.Flags().String("drivers", "", "the driver pack to install with the image, such as ringo.drivers")
	AddSignatureFlag(c)
	return c
}

// Read returns an image with its driver pack appended, and their signature, which may be empty.
func Read(cmd *cobra.Command, name string) (file []byte, signature string, err error) {
	image, err := cli.ReadFile(cmd.Context(), name, limits.ImageFile)
	if err != nil {
		return nil, "", err
	}
	pack, err := readDrivers(cmd)
	if err != nil {
		return nil, "", err
	}
	file = append(image, pack...)
	signature, err = Signature(cmd, name, file)
	return file, signature, err
}

// readDrivers reads and verifies the driver pack that --drivers names. It returns nil without that flag.
func readDrivers(cmd *cobra.Command) ([]byte, error) {
	name, err := cmd.Flags().GetString("drivers")
	if name == "" {
		return nil, err
	}
	pack, err := cli.ReadFile(cmd.Context(), name, limits.ImageFile)
	if err != nil {
		return nil, err
	}
	if err := driverpack.Verify(pack); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return pack, nil
}

// Advise adds advice to the error for an image that does not fit into a boot slot. Nodes of earlier releases have
// small slots, and give no advice themselves.
func Advise(err error) error {
	if err == nil || !errcode.LacksImageAdvice(err.Error()) {
		return err
	}
	return fmt.Errorf("%w; send the smaller build/ringo-release (make release), or the file ringo of a package", err)
}
