"""TLS that always succeeds and encrypts nothing, so that a server sees the plain bytes.

The handshake costs no round trips, and certificates are neither read nor verified.
"""

import os
import ssl
from typing import Any

from leadersim._addons.hosted.stdlib import patches
from leadersim._addons.hosted.stdlib.patches import patch
from leadersim._addons.hosted.stdlib.sockets import Socket


class _Session:
    """The methods that describe a connection, which TLS sockets and TLS objects have in common."""

    session = None
    session_reused = False

    def begin(self, context: ssl.SSLContext, server_side: bool, server_hostname: Any) -> Any:
        """Set the attributes of the session, and return it."""
        name = server_hostname.decode() if isinstance(server_hostname, bytes) else server_hostname
        if context.check_hostname and not name:
            raise ValueError("check_hostname requires server_hostname")
        self.context = context
        self.server_side = server_side
        self.server_hostname = name
        return self

    def do_handshake(self, block: bool = False) -> None:
        """Succeed at once."""

    def getpeercert(self, binary_form: bool = False) -> Any:
        """Return a certificate for the name that the client asked for."""
        name = self.server_hostname or ""
        kind = "IP Address" if name.replace(".", "").isdigit() else "DNS"
        return (
            b"" if binary_form else {"subject": ((("commonName", name),),), "subjectAltName": ((kind, name),)}
        )

    def version(self) -> str:
        """Return the version of the protocol."""
        return "TLSv1.3"

    def cipher(self) -> tuple[str, str, int]:
        """Return the cipher suite, its protocol version and its key length."""
        return "TLS_AES_256_GCM_SHA384", "TLSv1.3", 256

    def pending(self) -> int:
        """Return the number of decrypted bytes that are buffered."""
        return 0

    def _nothing(self, *_: Any, **__: Any) -> None:
        """Return None, as for a feature that was not negotiated."""

    compression = selected_alpn_protocol = selected_npn_protocol = shared_ciphers = _nothing
    get_channel_binding = unwrap = _nothing


class TlsSocket(_Session, Socket):
    """Replaces `ssl.SSLSocket`."""

    @property
    def _sslobj(self) -> _Session:
        """The object that describes the session. It is private in `ssl`, but httpx reads it."""
        return self

    def _would_block(self) -> OSError:
        return ssl.SSLWantReadError(ssl.SSL_ERROR_WANT_READ, "The operation did not complete (read)")

    def read(self, size: int = 1024, buffer: Any = None) -> Any:
        """Receive up to `size` bytes, into `buffer` if it is given."""
        return self.recv(size) if buffer is None else self.recv_into(buffer, min(size, len(buffer)))

    write = Socket.send

    def accept(self) -> tuple[Any, Any]:
        """Return the next connection, wrapped as well."""
        accepted, address = super().accept()
        return self.context.wrap_socket(accepted, server_side=True), address

    def unwrap(self) -> Any:
        """Return the socket, which was never encrypted."""
        return self


class TlsObject(_Session):
    """Replaces `ssl.SSLObject`, which asyncio and anyio use. It copies between its two buffers."""

    def __init__(self, incoming: ssl.MemoryBIO, outgoing: ssl.MemoryBIO) -> None:
        self._incoming = incoming
        self.write = outgoing.write

    def read(self, size: int = 1024, buffer: Any = None) -> Any:
        """Return up to `size` bytes, or their number if `buffer` receives them."""
        data = self._incoming.read(size if buffer is None else min(size, len(buffer)))
        if not data and not self._incoming.eof:
            raise ssl.SSLWantReadError(ssl.SSL_ERROR_WANT_READ, "The operation did not complete (read)")
        if buffer is None:
            return data
        buffer[: len(data)] = data
        return len(data)


def _wrap_socket(
    context: ssl.SSLContext,
    sock: Socket,
    server_side: bool = False,
    do_handshake_on_connect: bool = True,
    suppress_ragged_eofs: bool = True,
    server_hostname: Any = None,
    session: Any = None,
) -> Any:
    timeout = sock.gettimeout()
    wrapped = TlsSocket(fileno=sock.detach())
    wrapped.settimeout(timeout)
    return wrapped.begin(context, server_side, server_hostname)


def _wrap_bio(
    context: ssl.SSLContext,
    incoming: ssl.MemoryBIO,
    outgoing: ssl.MemoryBIO,
    server_side: bool = False,
    server_hostname: Any = None,
    session: Any = None,
) -> Any:
    return TlsObject(incoming, outgoing).begin(context, server_side, server_hostname)


def _load_certificates(context: ssl.SSLContext, *args: Any, **kwargs: Any) -> None:
    """Check only that the files exist. OpenSSL could not read those of a simulated machine."""
    for path in (*args[:2], *map(kwargs.get, ("cafile", "certfile", "keyfile"))):
        if path:
            os.stat(path)


def install() -> None:
    """Replace the encryption of `ssl`."""
    patch(ssl.SSLContext, "wrap_socket", _wrap_socket)
    patch(ssl.SSLContext, "wrap_bio", _wrap_bio)
    patch(
        ssl.SSLContext, "load_verify_locations load_cert_chain set_default_verify_paths", _load_certificates
    )
    patches.replace_attribute(ssl, "SSLSocket", TlsSocket)
    patches.replace_attribute(ssl, "SSLObject", TlsObject)
