package store

// UseBlocks does nothing.
//
// Deprecated: The store writes no new blocks. Use [Store.UseRuns].
func (s *Store) UseBlocks() {}
