#!/bin/sh
# Neither starts nor restarts the node: a new node of a cluster needs its peers first, and an upgrade of all machines at once would
# stop the cluster. systemd creates the user and the data directory.
set -e
getent group fastqueue-tls >/dev/null || groupadd --system fastqueue-tls
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
  if systemctl is-active --quiet fastqueue.service; then
    echo "The node still runs the previous version. Restart one node at a time: systemctl restart fastqueue"
  else
    echo "Check /etc/fastqueue/fastqueue.env, and start the node: systemctl enable --now fastqueue"
  fi
fi
