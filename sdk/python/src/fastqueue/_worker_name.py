"""The name of this process for operators, such as "payments-1/4711@v1.2.3"."""

import os
import re
import socket

_NAME_BYTES = 128  # the most that a node accepts
_HOST_BYTES = 100
_RELEASE_BYTES = 40  # a full Git hash
_UNPRINTABLE = re.compile(r"[\x00-\x1f\x7f-\x9f\ud800-\udfff\ufffd]")


def worker_name() -> str:
    release = _UNPRINTABLE.sub("", os.environ.get("FASTQUEUE_RELEASE", "")).strip()
    suffix = f"/{os.getpid()}"
    if release:
        suffix += "@" + release.encode()[-_RELEASE_BYTES:].decode(errors="ignore")  # Releases differ at their end.
    return _cut(socket.gethostname(), min(_HOST_BYTES, _NAME_BYTES - len(suffix.encode()))) + suffix


def _cut(text: str, most_bytes: int) -> str:
    return text.encode(errors="ignore")[:most_bytes].decode(errors="ignore")
