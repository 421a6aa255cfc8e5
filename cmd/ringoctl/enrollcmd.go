package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	v1 "ringo/api/v1"
)

const bitLockerWarning = "This changes PCR 7: BitLocker, or LUKS that is bound to the TPM, asks for its recovery key at the next start.\n" +
	"Have that key at hand, or suspend BitLocker in the guest first: manage-bde -protectors -disable C:"

func (r *remote) enrollCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "enroll-certificates NAME", Args: exactly(1), ValidArgsFunction: r.vmNames(),
		Short: "give Secure Boot of a stopped VM Microsoft's certificates of 2023",
		Long:  "Add Microsoft's certificates of 2023 to db and KEK of a stopped VM. Its other UEFI variables stay.\n\n" + bitLockerWarning,
		RunE:  r.on(enrollCertificates),
	}
	c.Flags().BoolP("yes", "y", false, "do not ask; needed without a terminal")
	return c
}

func enrollCertificates(cmd *cobra.Command, c *client.Client, args []string) error {
	name := args[0]
	e, err := c.VMs().EnrollCertificates(cmd.Context(), name, client.Any, v1.EnrollCertificates{DryRun: true})
	if err != nil {
		return needsUpdate(err)
	}
	if len(e.Certificates) > 0 {
		fmt.Fprintln(cmd.ErrOrStderr(), bitLockerWarning)
		if yes, _ := cmd.Flags().GetBool("yes"); asks(cmd) {
			err = confirm(cmd)
		} else if !yes {
			err = fmt.Errorf("%w; without a terminal this needs --yes", errDeclined)
		}
		if err == nil {
			e, err = c.VMs().EnrollCertificates(cmd.Context(), name, client.Any, v1.EnrollCertificates{})
		}
		if err != nil {
			return err
		}
	}
	result := "has the certificates of 2023 already"
	if len(e.Certificates) > 0 {
		result = "enrolled " + strings.Join(e.Certificates, ", ")
	}
	_, err = fmt.Fprintln(cmd.OutOrStdout(), oneLine(name+": "+result))
	return err
}
