# scripts/version.sh writes this number, and pyproject.toml reads it.
__version__ = "0.9.0"
"""The release of FastQueue that this library belongs to. Nodes can run another one."""
