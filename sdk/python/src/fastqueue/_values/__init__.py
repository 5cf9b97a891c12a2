"""Payloads, results and the values of steps as JSON."""
