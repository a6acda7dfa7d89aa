#!/usr/bin/env python3
"""How applications write times: set by one gateway, followed by all, kept; and wrong settings told of."""

import json
import os
import re
import shutil
import subprocess
import sys
from datetime import UTC, datetime, timedelta

from support.harness import BINARY, Cluster, Daybook, Suite, is_ready, until
from support.ports import allocate
from support.wire import CREATE, ask, bearer, equal, event, holds, post

PORT = allocate(10)
OTHER = PORT + 9
NODES = (1, 2, 3)


def daybook(cluster, *arguments, port=PORT, code=0):
    """Runs a command to its end; returns its standard output, or what it refused."""
    done = subprocess.run(
        [BINARY, *arguments, "--to", f"http://127.0.0.1:{port}", "--token-file",
         os.path.join(cluster.directory, "admin-token")],
        stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60, check=False)
    equal(done.returncode, code, f"the exit code of {arguments}, {done.stdout}{done.stderr}")
    return done.stdout if code == 0 else done.stderr


def until_ready():
    """Waits for the other gateway."""
    until(lambda: is_ready(OTHER), 60, "the other gateway is ready")


def application(cluster, port, slug="planox2"):
    """Name, zone and order of dates, as a gateway has them."""
    answer = post(port, "/api/v1/applications/read", {"slug": slug, "token": cluster.admin_token})
    equal(answer.status, 200, f"the status, {answer.body}")
    return tuple(answer.json["data"][name] for name in ("name", "time_zone", "date_order"))


def followed(cluster, expected):
    """Both gateways have the settings within a second."""
    for port in (PORT, OTHER):
        until(lambda port=port: application(cluster, port) == expected, 60, f"{expected} at {port}")


def doubts(cluster, port):
    answer = ask(port, "GET", "/v1/cluster", headers=bearer(cluster.admin_token))
    return [(row["application"], row["host_name"], row["setting"])
            for row in answer.json["doubted_settings"]]


def change(suite, cluster):
    with suite.check("an application begins with UTC and mdy"):
        equal(application(cluster, OTHER)[1:], ("UTC", "mdy"), "the settings")
    name = application(cluster, PORT)[0]
    with suite.check("a change is seen by both gateways within a second, and leaves the rest"):
        daybook(cluster, "application", "update", "planox2", "--time-zone", "Europe/Vienna")
        followed(cluster, (name, "Europe/Vienna", "mdy"))
        daybook(cluster, "application", "update", "planox2", "--date-order", "dmy", port=OTHER)
        followed(cluster, (name, "Europe/Vienna", "dmy"))
        daybook(cluster, "application", "update", "planox2", "--name", "Plano")
        followed(cluster, ("Plano", "Europe/Vienna", "dmy"))
    with suite.check("application index shows them"):
        holds(re.search(r"planox2 +Plano +Europe/Vienna +dmy",
                        daybook(cluster, "application", "index")), "the row")
    with suite.check("an unknown zone is refused with the nearest one, another order with all"):
        told = daybook(cluster, "application", "update", "planox2", "--time-zone", "Europe/Viena",
                       code=1)
        holds("Europe/Vienna" in told, told)
        told = daybook(cluster, "application", "update", "planox2", "--date-order", "dym", code=1)
        holds("mdy, dmy, ymd" in told, told)
    with suite.check("the administrative event says what changed, from what to what"):
        rows = ask(PORT, "GET", "/v1/events?resource=administration",
                   headers=bearer(cluster.admin_token)).lines
        details = [row["details"] for row in rows if row["action"] == "applications/update"]
        equal(details, [
            {"time_zone": {"from": "UTC", "to": "Europe/Vienna"}},
            {"date_order": {"from": "mdy", "to": "dmy"}}, {"name": {"from": name, "to": "Plano"}}],
            "the details")


def repeat(suite, cluster):
    def send(unique_id, application="planoauth"):
        return post(PORT, CREATE, event(
            unique_id, application=application, start_time="2026-06-01T09:00:00Z",
            stop_time="2026-06-01 10:00", token=cluster.admin_token))

    with suite.check("a post whose stop fits only the earlier zone is known; a new one is refused"):
        equal(send("repeated").status, 200, "the status of the first")
        daybook(cluster, "application", "update", "planoauth", "--time-zone", "Europe/Vienna")
        until(lambda: application(cluster, PORT, "planoauth")[1] == "Europe/Vienna", 60, "the zone")
        answer = send("repeated")
        equal((answer.status, answer.json["data"]["duplicate"]), (200, True), "the repeated one")
        answer = send("new")
        equal((answer.status, answer.json["errors"][0]["message"]), (400, "before start_time"),
              "the new one")
        daybook(cluster, "application", "update", "planoauth", "--time-zone", "UTC")


def keep(suite, cluster, gateway):
    """Through a state table, for a compaction seals the segment first."""
    expected = ("Plano", "Europe/Vienna", "dmy")
    with suite.check("the settings are there after a compaction and a restart of everything"):
        post(PORT, CREATE, event("one", token=cluster.token))
        done = json.loads(daybook(cluster, "compact", "--wait", "--json"))
        equal(done["state"], "completed", "the compaction")
        cluster.until_equal()
        for node in NODES:
            cluster.kill(node)
        for node in NODES:
            cluster.restart(node)
        cluster.kill("gateway")
        cluster.restart("gateway")
        cluster.leader()
        until_ready()
        followed(cluster, expected)
        holds(gateway.process.poll() is None, "the other gateway runs")


def told_everywhere(cluster, expected):
    for port in (PORT, OTHER):
        until(lambda port=port: doubts(cluster, port) == expected, 60, f"{expected} at {port}")


def date_order(suite, cluster, gateway):
    with suite.check("a date that cannot be month first is told of once, with application and host"):
        for number in range(3):
            answer = post(OTHER, CREATE, event(
                f"order-{number}", host_name="fms-wien", application="planoorder",
                start_time="24/11/2026 15:11:25",
                token=cluster.admin_token))
            equal(answer.status, 200, f"the status, {answer.body}")
        told_everywhere(cluster, [("planoorder", "fms-wien", "date_order")])
        status = daybook(cluster, "status")
        holds("fms-wien" in status and "update planoorder --date-order dmy" in status, status)
        notices = daybook(cluster, "notification", "list", "--unread")
        equal(notices.count("fms-wien"), 1, f"notifications: {notices}")
        until(lambda: "update planoorder --date-order dmy" in gateway.said(), 60, "a line in the log")
        equal(gateway.said().count("a setting is probably wrong"), 1, "lines in the log")
    with suite.check("it goes when the setting is mended"):
        daybook(cluster, "application", "update", "planoorder", "--date-order", "dmy")
        told_everywhere(cluster, [])
        holds("fms-wien" not in daybook(cluster, "status"), "the status")


def time_zone(suite, cluster):
    def send(number, distance, text="%m/%d/%Y %I:%M:%S %p"):
        moment = datetime.now(UTC) + distance
        answer = post(PORT, CREATE, event(
            f"zone-{number}", host_name="fms-linz", application="planoauth",
            start_time=moment.strftime(text), token=cluster.admin_token))
        equal(answer.status, 200, f"the status, {answer.body}")

    with suite.check("nine posts an hour ahead, one that fits, and times with an offset say nothing"):
        for number in range(9):
            send(number, timedelta(hours=1))
        send(9, timedelta())
        for number in range(10, 22):
            send(number, timedelta(hours=1), "%Y-%m-%dT%H:%M:%SZ")
        equal(doubts(cluster, PORT), [], "the doubts")
    with suite.check("ten in a row say that the zone is not set"):
        for number in range(30, 40):
            send(number, timedelta(hours=1))
        told_everywhere(cluster, [("planoauth", "fms-linz", "time_zone")])
        status = daybook(cluster, "status", port=OTHER)
        holds("time zone is probably not set" in status, status)
        holds("daybook application update planoauth --time-zone" in status, status)
    with suite.check("it goes when the zone is set"):
        daybook(cluster, "application", "update", "planoauth", "--time-zone", "Europe/Vienna")
        told_everywhere(cluster, [])


def copied(cluster, name):
    """A copy of a file, for cluster/run knows the processes of the cluster by their files."""
    return shutil.copy(os.path.join(cluster.directory, name),
                       os.path.join(cluster.directory, f"{name}-copied"))


def main():
    suite = Suite()
    with Cluster(PORT, suite=suite) as cluster, Daybook(
            "gateway", "--genesis", copied(cluster, "genesis"), "--listen", f"127.0.0.1:{OTHER}"
    ) as gateway:
        until_ready()
        change(suite, cluster)
        repeat(suite, cluster)
        keep(suite, cluster, gateway)
        date_order(suite, cluster, gateway)
        time_zone(suite, cluster)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
