package manifest

import "github.com/fastqueue/fastqueue/internal/retired"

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
