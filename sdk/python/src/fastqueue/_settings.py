"""Where the nodes are, and how a client proves who it is. The variables are those of the command line."""

import os
import ssl
import weakref
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cached_property
from typing import ClassVar, TypedDict
from urllib.parse import urlsplit

from ._errors import FastQueueError, InvalidError, UnavailableError, invalid

_MAX_KEY_BYTES = 64 << 10
_MAX_PEM_BYTES = 16 << 20
_SAVE_AS_UTF_8 = "Save it as UTF-8, and not as UTF-16."


class ClientOptions(TypedDict, total=False):
    """The credential and the timeouts of a client."""

    api_key: str | None
    """An API key or access token. If there is none, the first call fails, and not the constructor.
    Default: FASTQUEUE_API_KEY or FASTQUEUE_TOKEN."""
    api_key_file: str | os.PathLike[str] | None
    """A file with a key or token, which can change while the program runs. It overrides api_key.
    Default: FASTQUEUE_API_KEY_FILE, unless you give api_key."""
    ca_file: str | os.PathLike[str] | None
    """A PEM file with the certificate authority of the nodes, which replaces those of this machine.
    Default: FASTQUEUE_CA_FILE."""
    cert_file: str | os.PathLike[str] | None
    """One PEM file with a client certificate and its key. Default: FASTQUEUE_CERT_FILE."""
    timeout: float
    """Seconds for one attempt at one node. A call with retries can take longer. Default: 10."""
    retry_timeout: float
    """Seconds for which a call is retried after it has failed at every node. Then it raises UnavailableError,
    and its outcome says whether it may have had an effect. Default: 10."""


def check_names(given: Iterable[str], known: type) -> None:
    """Rejects options that a TypedDict does not have."""
    for name in given:
        if name not in known.__annotations__:
            raise invalid(f'There is no option "{name}". The options are {", ".join(known.__annotations__)}.')


@dataclass(frozen=True)
class Address:
    url: str
    is_tls: bool
    host: str
    port: int
    authority: str
    path: str

    @staticmethod
    def parse(url: str) -> Address:
        if "@" in url:
            raise invalid("The URL must not contain a credential. Set FASTQUEUE_API_KEY instead.")
        try:
            parts = urlsplit(url)
            is_tls = parts.scheme == "https"
            if parts.scheme in ("http", "https") and parts.hostname and url.isascii() and not (parts.query or parts.fragment or " " in url):
                parts.hostname.encode("idna")
                return Address(url, is_tls, parts.hostname, parts.port or (443 if is_tls else 80), parts.netloc, parts.path)
        except ValueError:
            pass
        raise invalid(f'"{url}" is not the URL of a node. Set FASTQUEUE_URL to one like http://127.0.0.1:9080.')

    def failure(self, cause: BaseException, *, was_sent: bool) -> FastQueueError:
        """Returns the error for a connection that has failed."""
        if isinstance(cause, ssl.SSLCertVerificationError):
            advice = "Set FASTQUEUE_CA_FILE to its authority, and use a name that it has."
            return InvalidError(f"The certificate of {self.url} is not trusted: {cause.verify_message}. {advice}", code="certificate")
        if isinstance(cause, ssl.SSLError) and cause.reason in ("WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE") and not was_sent:
            return InvalidError(f"{self.url} does not use TLS. Use http:// in FASTQUEUE_URL.", code="bad_response")
        if isinstance(cause, ssl.SSLError) and "ALERT" in (cause.reason or "") and not was_sent:
            return InvalidError(f"{self.url} has refused TLS: {cause.reason}. Check FASTQUEUE_CERT_FILE.", code="certificate")
        why = str(cause) or type(cause).__name__
        return UnavailableError(
            f"No response from {self.url}: {why}. Check that a node runs there, or set FASTQUEUE_URL.",
            code="no_response",
            outcome="unknown" if was_sent else "not_applied",
        )


class Settings:
    from_environment: ClassVar[weakref.WeakSet[Settings]] = weakref.WeakSet()
    """The settings of all clients that were created without an address, or with that of FASTQUEUE_URL."""

    def __init__(self, url: str | Sequence[str] | None, options: ClientOptions) -> None:
        check_names(options, ClientOptions)
        env = os.environ
        has_own_url = bool(url) and url not in (given := env.get("FASTQUEUE_URL", ""), given.split(","))
        url = url or env.get("FASTQUEUE_URL") or "http://127.0.0.1:9080"
        urls = url.split(",") if isinstance(url, str) else url
        self.addresses = [Address.parse(one.strip().rstrip("/").removesuffix("/v1")) for one in urls]
        self.timeout = options.get("timeout", 10)
        self.retry_timeout = options.get("retry_timeout", 10)
        try:
            are_valid = self.timeout > 0 and self.retry_timeout >= 0
        except TypeError:
            are_valid = False
        if not are_valid:
            raise invalid("timeout and retry_timeout must be numbers of seconds: timeout above 0, and retry_timeout at least 0.")
        self._key, self._key_file = options.get("api_key"), options.get("api_key_file")
        if not self._key and not self._key_file:
            self._key, self._key_file = env.get("FASTQUEUE_API_KEY") or env.get("FASTQUEUE_TOKEN"), env.get("FASTQUEUE_API_KEY_FILE")
        self._last_read = ""
        self._ca_file = options.get("ca_file") or env.get("FASTQUEUE_CA_FILE") or None
        self._cert_file = options.get("cert_file") or env.get("FASTQUEUE_CERT_FILE")
        if not has_own_url:
            self.from_environment.add(self)

    @contextmanager
    def redirected(self, url: str, api_key: str) -> Iterator[None]:
        """Lets the client use the node of a test. Its calls keep an index into the addresses, so their number stays."""
        before = self.addresses, self._key, self._key_file
        self.addresses, self._key, self._key_file = [Address.parse(url)] * len(self.addresses), api_key, None
        try:
            yield
        finally:
            self.addresses, self._key, self._key_file = before

    def authorization(self) -> str:
        """Returns the value of the header. Clients are often created on import, so a missing key fails only the first call."""
        key = (self._read_key(self._key_file) if self._key_file else self._key or "").strip()
        if not key:
            raise invalid('There is no API key. Create one with "fastqueue auth api-key create", and set FASTQUEUE_API_KEY.')
        if not (key.isascii() and key.isprintable()):
            raise invalid("The API key has several lines or characters that no key has. Check FASTQUEUE_API_KEY.")
        return "Bearer " + key

    def _read_key(self, file: str | os.PathLike[str]) -> str:
        """The last key applies while the file is being replaced, until a node rejects it."""
        try:
            self._last_read = _key_in(file)
        except (OSError, EOFError) as error:
            if not self._last_read:
                raise invalid(f"Cannot read the API key from {file}: {error}") from None
        return self._last_read

    @cached_property
    def tls(self) -> ssl.SSLContext:
        if self._ca_file:
            context = _load_pem(self._ca_file, "a CA file in PEM format", lambda file: ssl.create_default_context(cafile=file))
        else:
            context = ssl.create_default_context()
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # Python would otherwise reject authorities that the command line accepts
        if self._cert_file:
            _load_pem(self._cert_file, "a PEM file with a certificate and its key", context.load_cert_chain)
        return context


def _key_in(file: str | os.PathLike[str]) -> str:
    with open(file, "rb") as opened:
        content = opened.read(_MAX_KEY_BYTES + 1)
    if len(content) > _MAX_KEY_BYTES:
        raise invalid(f"The API key file {file} is larger than {_MAX_KEY_BYTES >> 10} KiB. Check that it is the right file.")
    key = content.decode("utf-8-sig", "replace").strip()
    if not key:
        raise EOFError("the file is empty.")
    if not (key.isascii() and key.isprintable()):
        raise invalid(f"The API key file {file} has several lines or characters that no key has. {_SAVE_AS_UTF_8}")
    return key


def _load_pem[T](file: str | os.PathLike[str], purpose: str, load: Callable[[str], T]) -> T:
    try:
        if os.path.getsize(file) <= _MAX_PEM_BYTES:
            return load(os.fspath(file))
        problem = f"it is larger than {_MAX_PEM_BYTES >> 20} MiB. Check that it is the right file."
    except ssl.SSLError as error:
        problem = f"{error}. {_SAVE_AS_UTF_8} Each BEGIN and END marker needs its own line, without indentation. Convert DER to PEM."
    except OSError as error:
        problem = str(error)
    raise invalid(f"Cannot use {file} as {purpose}: {problem}", "certificate")
