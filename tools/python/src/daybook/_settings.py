"""The addresses, token and authority: from arguments, or from the variables that the commands read."""

import codecs
import os
import re
import ssl
from collections.abc import Iterable
from pathlib import Path

FilePath = str | os.PathLike[str]

_URL = re.compile(
    r"(https?)://([\w.-]+|\[[\w:.%]+\])(?::([0-9]{1,5}))?((?:/[\w.%:-]+)*)/?", re.ASCII | re.IGNORECASE
)
_OWN_PATHS = {".", "..", "api", "v1", "console", "ping"}


def read_urls(urls: str | Iterable[str] | None) -> list[str]:
    """The distinct addresses, each with its port."""
    if urls is None:
        urls = os.environ.get("DAYBOOK_TO") or "http://127.0.0.1:7400"
    result = [_normalize(url.strip()) for url in (urls.split(",") if isinstance(urls, str) else urls)]
    if not result:
        raise ValueError("urls is empty: expected http://HOST:PORT")
    return list(dict.fromkeys(result))


def _normalize(url: str) -> str:
    parts = _URL.fullmatch(url)
    if not parts or _OWN_PATHS.intersection(parts[4].split("/")) or not 0 < int(parts[3] or 1) < 65536:
        shown = "an address" if "dbk_" in url or "@" in url else repr(url)
        raise ValueError(f"{shown} is not valid: expected http://HOST:PORT, or a proxy's https://HOST/PATH")
    scheme, host, port, path = parts[1].lower(), parts[2].lower(), parts[3], parts[4]
    # A proxy listens on the port of its scheme.
    default = 7400 if not path else 443 if scheme == "https" else 80
    return f"{scheme}://{host}:{int(port or default)}{path}"


def read_token(token: str | None) -> str:
    origin = "the argument `token`"
    if token is None:
        if path := os.environ.get("DAYBOOK_TOKEN_FILE"):
            token, origin = _read_text(path), path
        elif token := os.environ.get("DAYBOOK_TOKEN"):
            origin = "DAYBOOK_TOKEN"
        else:
            raise ValueError("no token: pass `token`, or set DAYBOOK_TOKEN or DAYBOOK_TOKEN_FILE")
    token = token.removeprefix("\ufeff").strip()
    if not re.fullmatch(r"[!-~]+", token):
        raise ValueError(f"{origin} does not contain a token: expected one word of ASCII text")
    return token


def read_authority(ca: FilePath | None) -> ssl.SSLContext:
    """A context that trusts only the certificates in the file, or without a file those of the system."""
    ca = ca or os.environ.get("DAYBOOK_CA")
    if not ca:
        return ssl.create_default_context()
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    try:
        # Comments between the certificates may have letters that `ssl` does not take.
        context.load_verify_locations(cadata=_read_text(ca).encode("ascii", "replace").decode())
    except (ssl.SSLError, ValueError) as error:
        raise ValueError(f"{ca} does not contain certificates in PEM format") from error
    return context


def _read_text(path: FilePath) -> str:
    data = Path(path).read_bytes()
    is_wide = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    return data.decode("utf-16" if is_wide else "utf-8-sig", "replace")
