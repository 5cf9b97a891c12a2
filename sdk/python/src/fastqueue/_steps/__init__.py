"""The rules of steps, waits and calls. They reach a worker only through StepHost and Job._link."""
