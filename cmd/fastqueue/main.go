// Command fastqueue runs the nodes of a replicated job queue, and talks to them.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"
)

func main() {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	err := run(untilStopped(signals, exit), os.Args[1:])
	if err == nil {
		return
	}
	if !isQuiet(err) {
		fmt.Fprintln(protected(os.Stderr), "fastqueue:", err)
	}
	exit(exitCode(err))
}

// exit ends the process at once.
func exit(code int) { os.Exit(code) }

// run runs one command line. It returns when the command is done or ctx ends.
func run(ctx context.Context, args []string) error {
	root := newRootCommand()
	root.SetArgs(args)
	root.SetOut(protected(os.Stdout))
	root.SetErr(protected(os.Stderr))
	cmd, err := root.ExecuteContextC(ctx)
	return withOrigins(cmd, withRightHint(cmd, withUpgradeHint(cmd, withAddressHint(ctx, withOutcomeHint(err)))))
}

// newRootCommand returns the program with all its commands.
func newRootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "fastqueue",
		Short: "Run a replicated job queue, and send and receive its messages",
		Example: `  fastqueue serve
  fastqueue send jobs hello --create
  fastqueue receive jobs --delete`,
		Version:           version(),
		SilenceUsage:      true,
		SilenceErrors:     true,
		PersistentPreRunE: configure,
	}
	root.PersistentFlags().String(configFlag, "", "configuration file (default: $"+configVariable+", or fastqueue/config.yaml in your configuration directory)")
	addGroup(root, "Commands for nodes:", newServeCommand(), newJoinCommand(), newDevCommand(), newClusterCommand(), newBackupCommand(), newRestoreCommand())
	addGroup(root, "Commands for messages:", newSendCommand(), newWaitCommand(), newReceiveCommand(), newPeekCommand(), newReturnCommand(), newDeleteCommand(), newTaskCommand(),
		newQueueCommand(), newScheduleCommand(), newSetCommand(), newApplyCommand(), newExportCommand(), newRelayCommand())
	root.AddCommand(newAuthCommand(), newAuditCommand(), newBenchCommand(), newConfigCommand(), newVersionCommand())
	root.AddCommand(newHelpTopics()...)
	addDeprecated(root)
	completeTree(root)
	return root
}

// addGroup adds commands under a title of their own in the help text.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, c := range commands {
		c.GroupID = title
	}
	root.AddCommand(commands...)
}
