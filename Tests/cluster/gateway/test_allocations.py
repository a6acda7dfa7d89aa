"""How often a gateway allocates memory for an event: that shows copies which times do not."""

import itertools
import json
import statistics

import pytest
from support.allocations import count, counter
from support.harness import until
from support.wire import CREATE, JSON_TYPE, Connection, ask, bearer, event

EVENTS = 500
# Of one event in a request of its own, the frames to and from the cluster included, in a release build.
MOST = 9


@pytest.mark.parametrize("prefer", [None, "handling=strict"], ids=["usual", "strict"])
def test_a_gateway_allocates_little_for_an_event(cluster, scratch, prefer):
    environment = counter(scratch)
    cluster.restart("b", environment=environment)
    port = cluster.gateway_port("b")
    log = ask(port, "GET", "/health/live").header("daybook-log")
    headers = [*bearer(cluster.token), *JSON_TYPE, ("Daybook-Log", log), ("Prefer", prefer)]
    numbers = itertools.count()

    def allocations(connection):
        before = count(environment)
        body = json.dumps(event(f"{'strict' if prefer else 'allocated'}-{next(numbers)}")).encode()
        assert connection.ask("POST", CREATE, body, headers).status == 200
        return count(environment) - before

    def median():
        with Connection(port) as connection:
            found = statistics.median(allocations(connection) for _ in range(EVENTS))
        print(f"{found:.1f} allocations for an event")
        return found

    # The nodes' reports add allocations to the events that they coincide with: to most, during a busy spell.
    until(lambda: median() <= MOST, 300, f"a median of at most {MOST} allocations")
