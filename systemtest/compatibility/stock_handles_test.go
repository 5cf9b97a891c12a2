//go:build system

package compatibility

import "encoding/json"

// handles points to the secrets, receipts and IDs that the clients of a stock remember.
// The recordings store them under these names, so the names of a released level never change.
func (s *stock) handles() map[string]any {
	all := map[string]any{
		"login": &s.login, "ended login": &s.endedLogin,
		"key": &s.key, "deleted key": &s.deletedKey,
		"task": &s.task.ID, "task messages": &s.taskMessages,
		"leased": &s.leased.ReceiptHandle, "superseded": &s.superseded.ReceiptHandle,
		"head": &s.head.ReceiptHandle, "sqs": &s.sqsReceipt,
		"idempotent": &s.idempotent.MessageID, "unique": &s.unique.MessageID,
		"done": &s.done.MessageID, "last": &s.last.MessageID,
	}
	if s.level2 != nil {
		all["packed"], all["kept"] = &s.level2.packed, &s.level2.kept
		all["streamed at"], all["streamed"] = &s.level2.streamedAt, &s.level2.streamedID
	}
	if s.level3 != nil {
		all["level 3"] = &s.level3.ids
		for _, parent := range s.level3.workflows.deadParents {
			all["child of "+parent.name] = &parent.child.MessageID
		}
	}
	if s.level4 != nil {
		all["level 4"] = &s.level4.ids
	}
	if s.level6 != nil {
		all["level 6"] = &s.level6.ids
	}
	if s.level7 != nil {
		all["level 7"], all["receipts of level 7"] = &s.level7.ids, &s.level7.receipts
	}
	return all
}

// recordedStock returns a stock that the cluster already has, with its recorded handles.
func (c *cluster) recordedStock(name string, handles json.RawMessage) *stock {
	s := c.emptyStock(name)
	if c.hasLevel2Data() {
		s.level2 = &level2Stock{stock: s}
	}
	if c.hasLevel3Data() {
		s.level3 = &level3Stock{stock: s, workflows: &workflowStock{s, newDeadParents()}}
	}
	if c.hasLevel4Data() {
		s.level4 = &level4Stock{stock: s, sagas: &sagaStock{s, sagaQueue}}
	}
	if c.hasLevel5Data() {
		s.level5 = &level5Stock{&sagaStock{s, rollbackQueue}}
	}
	if c.hasLevel6Data() {
		s.level6 = emptyLevel6Stock(s)
	}
	if c.hasLevel7Data() {
		s.level7 = emptyLevel7Stock(s)
	}
	var values map[string]json.RawMessage
	must(c.t, json.Unmarshal(handles, &values))
	for name, handle := range s.handles() {
		if err := json.Unmarshal(values[name], handle); err != nil {
			c.t.Fatalf("read the handle %q: %v", name, err)
		}
	}
	return s
}
