package manifest

import (
	"fmt"

	"github.com/fastqueue/fastqueue/internal/retired"
)

// checkRetired rejects the values of edition and workflow whose rules do not exist.
func checkRetired(e *entry) error {
	if err := retired.CheckEdition(e.number("edition")); err != nil {
		return err
	}
	if workflow, isGiven := e.object["workflow"].(bool); isGiven {
		return retired.CheckWorkflow(workflow)
	}
	return nil
}

// raiseRetired adds edition and workflow to changes if the file names them and the queue lacks
// their rules, which happens only during an upgrade. A missing field never lowers them.
func raiseRetired(e *entry, have, changes object) (lines []string) {
	if have.number("edition") == retired.Edition {
		return nil
	}
	if e.number("edition") == retired.Edition {
		changes["edition"] = e.number("edition")
		lines = append(lines, fmt.Sprintf("edition: %d -> %d", have.number("edition"), retired.Edition))
	}
	if e.on("workflow") && !have.on("workflow") {
		changes["workflow"] = true
		lines = append(lines, "workflow: false -> true")
	}
	return lines
}
