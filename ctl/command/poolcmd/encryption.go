package poolcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

const methodHelp = "An unlock method is boot-disk, peers, passphrase, or the URL of a Tang server."

// methodFlags holds the flags that supply the parameters of unlock methods.
type methodFlags struct {
	thumbprints    []string
	passphraseFile string
}

func (f *methodFlags) addTo(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&f.thumbprints, "thumbprint", nil, "of each Tang server's signing key, as tang-show-keys prints it, in their order")
	cmd.Flags().StringVar(&f.passphraseFile, "passphrase-file", "", "a file with the new passphrase (default: ask for it)")
}

func (f *methodFlags) methods(cmd *cobra.Command, names []string) (all []v1.UnlockMethod, err error) {
	thumbprints, passphrase := f.thumbprints, -1
	for i, name := range names {
		m := v1.UnlockMethod{Kind: name}
		switch {
		case strings.Contains(name, "://"):
			m.Kind, m.URL = v1.UnlockTang, name
			if len(thumbprints) > 0 {
				m.Thumbprint, thumbprints = thumbprints[0], thumbprints[1:]
			}
		case name == v1.UnlockPassphrase:
			passphrase = i
		case name != v1.UnlockBootDisk && name != v1.UnlockPeers: // the error must not quote it, since it may be a passphrase
			return nil, fmt.Errorf("%w: an unlock method is boot-disk, peers, passphrase, or the URL of a Tang server", cli.ErrUsage)
		}
		all = append(all, m)
	}
	switch {
	case len(thumbprints) > 0:
		return nil, fmt.Errorf("%w: there are more thumbprints than Tang servers", cli.ErrUsage)
	case passphrase < 0 && f.passphraseFile != "":
		return nil, fmt.Errorf("%w: --passphrase-file needs the unlock method passphrase", cli.ErrUsage)
	case passphrase >= 0:
		all[passphrase].Passphrase, err = f.readPassphrase(cmd)
	}
	return all, err
}

func (f *methodFlags) readPassphrase(cmd *cobra.Command) (string, error) {
	file := cmp.Or(f.passphraseFile, "-")
	text, err := cli.ReadSecret(cmd, file, "New passphrase")
	if err != nil || file != "-" || !cli.IsTerminal(cmd.InOrStdin()) {
		return text, err
	}
	again, err := cli.ReadSecret(cmd, file, "Again")
	if err == nil && again != text {
		err = fmt.Errorf("the passphrases differ; %w", cli.ErrDeclined)
	}
	return text, err
}

// encryptionFlags holds the flags of pool create that concern encryption.
type encryptionFlags struct {
	methodFlags
	encrypt bool
	unlock  []string
	keyFile string
}

func (f *encryptionFlags) addTo(cmd *cobra.Command) {
	cmd.Long += "\nAn encrypted pool has a recovery key, which is shown once and asked back. " + methodHelp
	cmd.Flags().BoolVar(&f.encrypt, "encrypt", false, "encrypt all its volumes; this cannot be changed later")
	cmd.Flags().StringSliceVar(&f.unlock, "unlock", nil, "with --encrypt: the methods that unlock it after a restart (default: only the recovery key)")
	cmd.Flags().StringVar(&f.keyFile, "recovery-key-file", "", "with --encrypt: a file with the recovery key; a new key is written to it if it does not exist")
	f.methodFlags.addTo(cmd)
}

// request returns the encryption settings of the new pool, or nil without
// --encrypt.
func (f *encryptionFlags) request(cmd *cobra.Command, c *client.Client, disks int) (e *v1.NewEncryption, err error) {
	switch {
	case !f.encrypt && (f.keyFile+f.passphraseFile != "" || len(f.unlock)+len(f.thumbprints) > 0):
		return nil, fmt.Errorf("%w: --unlock, --thumbprint, --passphrase-file and --recovery-key-file need --encrypt", cli.ErrUsage)
	case !f.encrypt:
		return nil, nil
	case disks == 0:
		return nil, fmt.Errorf("%w: --encrypt needs the pool's disks or LUNs as arguments", cli.ErrUsage)
	case f.keyFile == "" && (!cli.IsTerminal(cmd.InOrStdin()) || !cli.IsTerminal(cmd.ErrOrStderr())):
		return nil, fmt.Errorf("%w: without a terminal, --encrypt needs --recovery-key-file", cli.ErrUsage)
	}
	e = &v1.NewEncryption{}
	if e.Unlock, err = f.methods(cmd, f.unlock); err != nil {
		return nil, err
	}
	if _, err := os.Stat(f.keyFile); f.keyFile == "-" || f.keyFile != "" && !errors.Is(err, fs.ErrNotExist) {
		e.RecoveryKey, err = cli.ReadSecret(cmd, f.keyFile, "Recovery key")
		return e, err
	}
	k, err := c.Pools().NewRecoveryKey(cmd.Context())
	if err != nil {
		return nil, err
	}
	e.RecoveryKey = k.RecoveryKey
	if f.keyFile != "" {
		return e, writeRecoveryKey(cmd, f.keyFile, k.RecoveryKey)
	}
	return e, confirmRecoveryKey(cmd, k.RecoveryKey)
}

func writeRecoveryKey(cmd *cobra.Command, file, key string) error {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, key)
	if err = cmp.Or(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(file))
	}
	cli.Note(cmd, file)("has the recovery key; keep a copy outside the nodes")
	return nil
}

func confirmRecoveryKey(cmd *cobra.Command, key string) error {
	fmt.Fprintf(cmd.ErrOrStderr(), "The recovery key always opens the pool, and is not shown again. Keep it outside the nodes:\n\n    %s\n\n", key)
	plain := strings.NewReplacer("-", "", " ", "", "O", "0", "I", "1", "L", "1")
	for range 3 {
		typed, err := cli.ReadSecret(cmd, "-", "Enter it from your copy")
		if err != nil || plain.Replace(strings.ToUpper(typed)) == plain.Replace(key) {
			return err
		}
		fmt.Fprintln(cmd.ErrOrStderr(), "That is not the key.")
	}
	return cli.ErrDeclined
}

// warnOfMethods warns of the limits of a new pool's unlock methods.
func warnOfMethods(cmd *cobra.Command, p *v1.PoolDetails) {
	if p.Encrypted && len(p.Unlock) == 0 {
		cli.Warn(cmd, []string{"only its recovery key unlocks it after a power failure; see ringoctl pool add-unlock"})
	}
	for _, m := range p.Unlock {
		if m.Warning != "" {
			cli.Warn(cmd, []string{m.Name() + ": " + m.Warning})
		}
	}
}

// addRecoveryKeyFlag adds --recovery-key-file to a command, and reads that file
// into key before the command runs.
func addRecoveryKeyFlag(cmd *cobra.Command, key *string) {
	file, run := cmd.Flags().String("recovery-key-file", "", "for an encrypted pool: a file with its recovery key; - asks for it"), cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if *file != "" {
			if *key, err = cli.ReadSecret(cmd, *file, "Recovery key"); err != nil {
				return err
			}
		}
		return run(cmd, args)
	}
}

func encryptionCommands() []*cobra.Command {
	unlock := &cobra.Command{Use: "unlock NAME", Short: "unlock an encrypted pool with its passphrase or its recovery key", Args: cli.Exactly(1)}
	file := unlock.Flags().String("file", "-", "a file with the passphrase or the recovery key; - asks for it")
	unlock.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		secret, err := cli.ReadSecret(cmd, *file, "Passphrase or recovery key")
		if err == nil {
			err = cli.Applied(cmd)(c.Pools().Unlock(cmd.Context(), args[0], v1.Unlock{Secret: secret}))
		}
		if err != nil {
			return err
		}
		return cli.Say(cmd, "%s: unlocked", args[0])
	})

	var flags methodFlags
	add := &cobra.Command{
		Use: "add-unlock NAME METHOD", Short: "give an encrypted pool an unlock method, or replace its passphrase", Args: cli.Exactly(2),
		Long: "Give an unlocked pool an unlock method, replace its passphrase, or bind it to the new keys of a Tang server.\n" + methodHelp,
	}
	flags.addTo(add)
	add.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		methods, err := flags.methods(cmd, args[1:])
		if err != nil {
			return err
		}
		return cli.Applied(cmd)(c.Pools().AddUnlock(cmd.Context(), args[0], methods[0]))
	})

	remove := &cobra.Command{Use: "remove-unlock NAME METHOD", Short: "remove an unlock method from an encrypted pool", Args: cli.Exactly(2)}
	remove.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		return cli.Applied(cmd)(c.Pools().RemoveUnlock(cmd.Context(), args[0], args[1]))
	})
	return []*cobra.Command{unlock, add, cli.Irreversible("$2 no longer unlocks $1. Be sure that you have its recovery key.", remove)}
}
