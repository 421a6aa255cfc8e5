package imagecmd

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/keys"
	"ringo/boot/driverpack"
	"ringo/ctl/cli"
	"ringo/internal/lazyregexp"
	"ringo/internal/limits"
	"ringo/storage/medium"
	"ringo/storage/ram"
)

const signatureSuffix = ".sig"

var signatureForm = lazyregexp.New(`^[A-Za-z0-9+/=,]{1,1000}$`)

// NewSign returns ringoctl sign.
func NewSign() *cobra.Command {
	c := &cobra.Command{
		Use: "sign FILE", Short: "approve an image of Ringo or a stock image, for the page and for PCs without the key folder", Args: cli.Exactly(1),
		Long: "Writes FILE" + signatureSuffix + ", the signature of FILE by this installation's CA. Check the file first: its SHA-256\n" +
			"must be in the release's SHA256SUMS, or that of your own build. The signature is valid until the CA is rotated.",
		RunE: sign,
	}
	c.Flags().String("drivers", "", "also approve the image together with this driver pack")
	return c
}

func sign(cmd *cobra.Command, args []string) error {
	folder, err := cli.OpenKeys(cmd)
	if err != nil {
		return err
	}
	image, err := cli.ReadFile(cmd.Context(), args[0], limits.StockImageBytes)
	if err != nil {
		return err
	}
	if err := checkSignable(image); err != nil {
		return fmt.Errorf("%s: %w", args[0], err)
	}
	pack, err := readDrivers(cmd)
	if err != nil {
		return err
	}
	sums := [][sha256.Size]byte{sha256.Sum256(image)}
	if pack != nil {
		sums = append(sums, sha256.Sum256(append(image, pack...)))
	}
	signature, err := folder.SignImages(sums...)
	if err != nil {
		return err
	}
	if err := keys.WriteFile(args[0]+signatureSuffix, []byte(signature+"\n"), 0o644); err != nil {
		return err
	}
	return cli.Say(cmd, "%s: approves %s", args[0]+signatureSuffix, medium.DigestOf(image))
}

// checkSignable refuses a file that is neither a stock image nor a whole image, which may have a driver pack behind it.
func checkSignable(file []byte) error {
	if _, notStock := medium.Open(ram.NewBytes(file, true)); notStock == nil {
		return nil
	}
	image, _ := driverpack.Split(file)
	return medium.Check(image)
}

// AddSignatureFlag gives a command the flag that Signature uses.
func AddSignatureFlag(c *cobra.Command) {
	c.Flags().String("signature", "", "the file that ringoctl sign has written (default: the key folder signs; without it, the image's name and "+signatureSuffix+")")
}

// Signature returns the signature for the content of the file with a name; "" if this PC has none, and cannot make one.
func Signature(cmd *cobra.Command, name string, content []byte) (string, error) {
	if given, _ := cmd.Flags().GetString("signature"); given != "" {
		return readSignature(cmd, given)
	}
	folder, err := cli.OpenKeys(cmd)
	if err == nil {
		return folder.SignImages(sha256.Sum256(content))
	}
	if !errors.Is(err, keys.ErrNone) {
		return "", err
	}
	signature, err := readSignature(cmd, name+signatureSuffix)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return signature, err
}

func readSignature(cmd *cobra.Command, name string) (string, error) {
	text, err := cli.ReadFile(cmd.Context(), name, limits.TextFile)
	if err != nil {
		return "", err
	}
	signature := strings.Join(strings.Fields(strings.TrimPrefix(string(bundle.ToUTF8(text)), "\uFEFF")), "")
	if !signatureForm.MatchString(signature) {
		return "", fmt.Errorf("%s is no signature that ringoctl sign has written", name)
	}
	return signature, nil
}
