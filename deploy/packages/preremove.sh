#!/bin/sh
# Stops the node on removal, but not on an upgrade. dpkg passes "remove", and rpm the number of versions that remain.
set -e
case $1 in
  remove | 0)
    if [ -d /run/systemd/system ]; then systemctl stop fastqueue.service fastqueue-relay.service; fi
    if command -v systemctl >/dev/null; then systemctl --no-reload disable fastqueue.service fastqueue-relay.service || true; fi
    ;;
esac
