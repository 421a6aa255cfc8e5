package recovercmd

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"ringo/ctl/cli"
	"ringo/ctl/command/backupcmd"
)

type options struct {
	dryRun   bool
	into     string
	resume   string
	without  []string
	keyFiles map[string]string // by pool
}

// New returns the command.
func New() *cobra.Command {
	o := new(options)
	c := &cobra.Command{
		Use: "recover", Args: cli.Exactly(0), Short: "make a new cluster of the nodes that are left, when the majority is gone for good",
		Long: `Makes a new cluster of the nodes that are left, when the majority is gone for good. It first says what
will be lost, and saves the configuration in a folder. The pools and the VMs come back; the VMs stay stopped.`,
		RunE: o.run,
	}
	c.Flags().BoolVar(&o.dryRun, "dry-run", false, "only say what would be done and lost")
	c.Flags().StringVar(&o.into, "into", "", "the new folder for the saved configuration (default CLUSTER-recovery)")
	c.Flags().StringVar(&o.resume, "resume", "", "finish a recovery that has failed, from the folder with its saved configuration")
	c.Flags().StringSliceVar(&o.without, "without", nil, "with --resume: the nodes that are gone for good since the recovery began")
	c.MarkFlagsMutuallyExclusive("resume", "into")
	c.MarkFlagsMutuallyExclusive("resume", "dry-run")
	c.Flags().StringToStringVar(&o.keyFiles, "recovery-key-file", nil, "for each encrypted pool: POOL=FILE with its recovery key; - asks for it")
	c.Flags().BoolP("yes", "y", false, "do not ask; needed without a terminal")
	return cli.TextOutput(c)
}

// run does not use cli.OnNode, which would end by warning that the old cluster has no quorum.
func (o *options) run(cmd *cobra.Command, _ []string) error {
	if o.resume != "" {
		return o.runResumed(cmd)
	}
	if len(o.without) > 0 {
		return fmt.Errorf("%w: --without needs --resume", cli.ErrUsage)
	}
	c, err := cli.Connect(cmd)
	if err != nil {
		return err
	}
	defer c.Close()
	p, err := newPlan(cmd, c)
	if err != nil {
		return err
	}
	defer p.close()
	p.describe().print(cmd)
	if o.dryRun {
		return nil
	}
	if err := o.readKeys(cmd, p, nil); err != nil {
		return err
	}
	if err := confirm(cmd); err != nil {
		return err
	}
	r := &recovery{plan: p, cmd: cmd, dir: cmp.Or(o.into, filepath.Base(p.name)+"-recovery")}
	commands, err := save(p, r.dir)
	if err != nil {
		return err
	}
	if err := r.writeJournal(); err != nil {
		return err
	}
	r.say("the configuration is saved; %s has the commands that make it again", commands)
	return r.finish()
}

// runResumed takes the steps that an earlier run has left. It asks again only if more is lost than that run has shown.
func (o *options) runResumed(cmd *cobra.Command) error {
	r, err := readJournal(cmd, o.resume, o.without)
	if err != nil {
		return err
	}
	defer r.close()
	if len(o.without) > 0 {
		r.giveUp().print(cmd)
		if err := confirm(cmd); err != nil {
			return err
		}
		if err := r.dismiss(cmd.Context()); err != nil {
			return err
		}
	}
	if err := o.readKeys(cmd, r.plan, r.done); err != nil {
		return err
	}
	return r.finish()
}

func (o *options) readKeys(cmd *cobra.Command, p *plan, done []string) (err error) {
	for i := range p.pools {
		pool := &p.pools[i]
		if !pool.encrypted || len(pool.LUNs) == 0 || slices.Contains(done, pool.step()) {
			continue
		}
		file, given := o.keyFiles[pool.name]
		if !given {
			return fmt.Errorf("%w: the pool %s is encrypted; add --recovery-key-file %[2]s=FILE", cli.ErrUsage, pool.name)
		}
		if pool.RecoveryKey, err = cli.ReadSecret(cmd, file, "Recovery key of "+pool.name); err != nil {
			return err
		}
	}
	return nil
}

// confirm never takes the lack of a terminal for a yes, because the losses are known only once they are printed.
func confirm(cmd *cobra.Command) error {
	if cli.Asks(cmd) {
		return cli.Confirm(cmd)
	}
	if yes, _ := cmd.Flags().GetBool("yes"); !yes {
		return fmt.Errorf("%w: without a terminal, add --yes", cli.ErrDeclined)
	}
	return nil
}

// save writes the configuration into a folder, and returns the name of the file with the commands.
func save(p *plan, dir string) (string, error) {
	var commands bytes.Buffer
	if err := backupcmd.WriteSettings(&commands, p.settings, dir); err != nil {
		return "", err
	}
	for _, v := range p.vms {
		if v.Protection != nil {
			continue
		}
		if err := os.WriteFile(filepath.Join(dir, "vm-"+filepath.Base(v.Name)+".yaml"), []byte(v.Text), 0o600); err != nil {
			return "", err
		}
	}
	name := filepath.Join(dir, "commands.txt")
	return name, os.WriteFile(name, commands.Bytes(), 0o600)
}
