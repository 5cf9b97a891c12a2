"""Who a credential is for the cluster.

Idempotency keys and the sessions of streams belong to a caller, so a send that another one
repeats is stored again.
"""

import base64
import json

# The audience chooses among issuers with the same URL.
# The cluster's own tokens name a user in uid, or a subject in who.
_CLAIMS = ("iss", "aud", "sub", "uid", "who")


def is_same_caller(one: str, other: str) -> bool:
    """Each API key is a caller. The tokens of a user or a subject are one caller."""
    return _caller_of(one) == _caller_of(other)


def _caller_of(authorization: str) -> object:
    try:
        _, payload, _ = authorization.split(".")
        claims = json.loads(base64.urlsafe_b64decode(payload + "=="))
    except ValueError:
        return authorization
    if isinstance(claims, dict) and claims.get("sub"):
        return [claims.get(name) for name in _CLAIMS]
    return authorization
