package main

import (
	"github.com/spf13/cobra"

	"baton/admin"
)

// operator is the person behind a change: it has their reason, and gets their consent from flags or from the terminal.
type operator struct {
	term    *terminal
	environ environment
	src     *clusterSource

	reason          string
	yes, acceptLoss bool
}

func (o *operator) changeFlags(c *cobra.Command) {
	o.reasonFlag(c, "reason `text`, recorded in the log and in ZooKeeper")
	o.yesFlag(c)
}

func (o *operator) reasonFlag(c *cobra.Command, usage string) {
	c.Flags().StringVar(&o.reason, "reason", "", usage)
}

func (o *operator) yesFlag(c *cobra.Command) {
	c.Flags().BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation")
}

const acceptLossFlag = "accept-data-loss"

func (o *operator) lossFlag(c *cobra.Command, usage string) {
	c.Flags().BoolVar(&o.acceptLoss, acceptLossFlag, false, usage)
}

// withClient calls do with a client of the running Baton.
func (o *operator) withClient(do func(*admin.Client, admin.Request) error) error {
	cl, err := o.src.client()
	if err != nil {
		return err
	}
	return do(cl, o.request())
}

// request names the operator and the reason of a command.
func (o *operator) request() admin.Request { return admin.Request{Who: o.environ.who(), Why: o.reason} }

var errNoTerminal = admin.Refused("nothing was changed: no terminal to ask for confirmation; set --yes")

// confirm shows the cluster and the plan, and asks for confirmation. Without a terminal, --yes is required.
func (o *operator) confirm(plan string) error {
	o.src.nameCluster()
	o.term.showWhole(plan)
	if o.yes {
		return nil
	}
	if !o.term.tty {
		return errNoTerminal
	}
	return o.term.askYes("Continue?")
}

// confirmPlan is confirm for a plan that may give up records. Only an answer on the terminal, or --accept-data-loss, consents to that.
func (o *operator) confirmPlan(plan string, losesRecords bool) error {
	if !losesRecords || o.acceptLoss || o.term.tty && !o.yes {
		return o.confirm(plan)
	}
	o.src.nameCluster()
	o.term.showWhole(plan)
	return admin.Refused("nothing was changed: acknowledged records may be lost; without a question on the terminal, set --yes --%s",
		acceptLossFlag)
}
