"""Insert from URL: FileMaker's cURL options, its error numbers, and the time that a request takes.

Time is virtual. A request that gets no response advances the clock by the timeout that the script has set.
"""

import shlex
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from urllib.parse import urlsplit

from support.wire import Closed, ask

AUTHENTICATION_FAILED, BAD_URL, CONNECTION_FAILED = 1627, 1630, 1631
# Of the documented options those that the scripts use.
OPTIONS = {
    "--connect-timeout",
    "--max-time",
    "--header",
    "--dump-header",
    "--FM-text-encoding",
    "--data-binary",
}
CURL_CONNECT_SECONDS = 300


def milliseconds(moment: datetime) -> int:
    """Since the year 1, as FileMaker counts."""
    return (moment - datetime(1, 1, 1)) // timedelta(milliseconds=1)


@dataclass
class Clock:
    """It begins a day ago, so that no event lies in the future."""

    now: int = field(
        default_factory=lambda: milliseconds(datetime.now(UTC).replace(tzinfo=None)) - 86_400_000
    )


@dataclass(frozen=True)
class Request:
    port: int
    path: str
    headers: list[tuple[str, ...]]
    body: bytes


@dataclass(frozen=True)
class Response:
    status: int
    body: str
    # Status lines and headers that came before the final ones.
    interim: str = ""
    # How long the gateway held it back.
    held_milliseconds: int = 0


class ConnectTimeoutError(TimeoutError):
    """The packets are dropped, so no connection comes about."""


def forward(request: Request, wait_seconds: float = 60) -> Response:
    """Sends the request to its port. `wait_seconds` is real time, and only ends a hang."""
    answer = ask(request.port, "POST", request.path, request.body, request.headers, wait_seconds)
    return Response(answer.status, answer.body.decode())


@dataclass
class Network:
    """What lies between the sessions of a file and the gateway. A check replaces `route` to make it fail."""

    clock: Clock
    route: Callable[[Request], Response] = forward
    latency_milliseconds: int = 20
    requests: int = 0
    timeouts: int = 0

    def insert_from_url(
        self, url: str, options: str, read: Callable[[str], str]
    ) -> tuple[int, str, dict[str, str]]:
        """Returns the error, the body of the response, and the variables that the options set."""
        words = shlex.split(options)
        pairs = list(zip(words[::2], words[1::2], strict=True))
        given = dict(pairs)
        assert set(given) - OPTIONS == set(), "options that FileMaker does not know"
        address = urlsplit(url)
        if not address.port or any(character.isspace() for character in url):
            return BAD_URL, "", {}
        assert address.hostname == "127.0.0.1", "the host of a test"
        body = read(given["--data-binary"].removeprefix("@")).encode(given.get("--FM-text-encoding", "ascii"))
        headers = [tuple(value.split(": ", 1)) for name, value in pairs if name == "--header"]
        response = self.exchange(Request(address.port, address.path, headers, body), given)
        if not response:
            return CONNECTION_FAILED, "", {}
        head = f"{response.interim}HTTP/1.1 {response.status} Status\r\nVia: HTTP/1.1 proxy\r\n\r\n"
        variables = {given["--dump-header"]: head} if "--dump-header" in given else {}
        return AUTHENTICATION_FAILED if response.status == 401 else 0, response.body, variables

    def exchange(self, request: Request, options: dict[str, str]) -> Response | None:
        self.requests += 1
        # Without --max-time a silent gateway would block the script for ever.
        seconds = int(options["--max-time"])
        try:
            response = self.route(request)
            if (elapsed := self.latency_milliseconds + response.held_milliseconds) <= seconds * 1000:
                self.clock.now += elapsed
                return response
        except ConnectTimeoutError:
            seconds = min(seconds, int(options.get("--connect-timeout", CURL_CONNECT_SECONDS)))
        except TimeoutError:
            pass
        except (OSError, Closed):
            self.clock.now += self.latency_milliseconds
            return None
        self.timeouts += 1
        self.clock.now += seconds * 1000
        return None
