package fsm

// BusyQueues returns the queues that have leased messages or can deliver one, in no order.
func (f *FSM) BusyQueues() (names []string) {
	for name, value := range f.queues.Load().Range {
		if q := value.(*published); q.leases.Load() || q.ready.Load() > 0 {
			names = append(names, name.(string))
		}
	}
	return names
}
