package cli

import "github.com/spf13/cobra"

// AddDecryptFlag adds --decrypt to a command that copies volumes.
func AddDecryptFlag(c *cobra.Command, allowed *bool) {
	c.Flags().BoolVar(allowed, "decrypt", false, "allow data of an encrypted pool to be stored in plaintext")
}
