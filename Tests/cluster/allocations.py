#!/usr/bin/env python3
"""How often a gateway allocates memory for an event: that shows copies which times do not."""

import json
import os
import statistics
import struct
import subprocess
import sys
import tempfile

from support.harness import Cluster, Daybook, Suite, is_ready, until
from support.ports import allocate
from support.wire import JSON_TYPE, Connection, ask, bearer, equal, event, holds

PORT = allocate(10)
OTHER = PORT + 9
EVENTS = 500
# Of one event in a request of its own, the frames to and from the cluster included, in a release build.
MOST = 9


def counter(directory):
    """What is loaded in front of the program, and the file in which it counts."""
    library, file = os.path.join(directory, "count.so"), os.path.join(directory, "count")
    source = os.path.join(os.path.dirname(os.path.abspath(__file__)), "support", "allocations.c")
    # Swift brings it.
    subprocess.run(["clang", "-O2", "-shared", "-fPIC", "-o", library, source], check=True)
    with open(file, "wb") as made:
        made.write(bytes(16))
    return {"LD_PRELOAD": library, "ALLOCATIONS": file}


def count(environment):
    with open(environment["ALLOCATIONS"], "rb") as file:
        return struct.unpack("Q", file.read(8))[0]


def allocated_bytes(environment):
    with open(environment["ALLOCATIONS"], "rb") as file:
        return struct.unpack("QQ", file.read(16))[1]


def allocations(cluster, environment, prefer):
    """For one event, of many that are posted one after the other on one connection."""
    log = ask(OTHER, "GET", "/health/live").header("daybook-log")
    headers = [*bearer(cluster.token), *JSON_TYPE, ("Daybook-Log", log), ("Prefer", prefer)]
    found = []
    with Connection(OTHER) as connection:
        for number in range(EVENTS):
            before = count(environment)
            body = json.dumps(event(f"{'strict' if prefer else 'allocated'}-{number}")).encode()
            answer = connection.ask("POST", "/api/v1/audit_events_fmp/create", body, headers)
            equal(answer.status, 200, "the status")
            found.append(count(environment) - before)
    # Not the mean: the nodes' reports fall to a few events, and to more of them on a busy machine.
    return statistics.median(found)


def main():
    suite = Suite()
    with (
        tempfile.TemporaryDirectory() as directory,
        Cluster(PORT, suite=suite) as cluster,
    ):
        environment = counter(directory)
        genesis = os.path.join(cluster.directory, "genesis")
        arguments = ["gateway", "--genesis", genesis, "--listen", f"127.0.0.1:{OTHER}"]
        with Daybook(*arguments, environment=environment):
            until(lambda: is_ready(OTHER), 60, "the gateway is ready")
            for what, prefer in (("an event", None), ("an event in a strict request", "handling=strict")):
                with suite.check(f"a gateway allocates little for {what}"):
                    found = allocations(cluster, environment, prefer)
                    suite.note(f"{found:.1f} allocations for an event")
                    holds(found <= MOST, f"{found:.1f} allocations for an event, and at most {MOST}")
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
