#!/bin/sh
# The data directory stays, even after a purge, because it can hold the only copy of a message.
set -e
if [ -d /run/systemd/system ]; then systemctl daemon-reload || true; fi
