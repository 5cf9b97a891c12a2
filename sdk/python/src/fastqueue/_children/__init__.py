"""The child processes that run jobs."""
