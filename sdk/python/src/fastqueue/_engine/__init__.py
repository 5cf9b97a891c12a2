"""How a worker runs jobs: slots, leases, handlers and the stop."""
