"""Complete exports pass `verify --strict` or fail clearly: with compactions, pending erasures and failovers."""

import contextlib
import http.client
import socket
import tarfile
from types import SimpleNamespace

import pytest
from support.cluster import FULL_TOKEN, SMALL_SEGMENTS, TIMEOUT
from support.harness import until
from support.no_room import no_room
from support.tar_exports import causes, expect_strict, labels, lines
from support.wire import bearer, event, post, sensitive

TARGET = "/v1/export?format=tar&complete=true"
# An erasure's record names this many revisions at most.
NAMED_REVISIONS = 1000

pytestmark = pytest.mark.cluster(
    flags=(*SMALL_SEGMENTS, "--checkpoint-every-s", "1"), election_ms=None, token_flags=FULL_TOKEN
)


def get(cluster, target, token=None):
    return cluster.ask("GET", target, token=token, headers=[("Prefer", "wait=90")])


def log_end(cluster):
    target = f"/v1/events?from={2**52}"
    return int(until(lambda: get(cluster, target).header("daybook-end"), TIMEOUT, "the log's end is named"))


def tar_path(cluster):
    return cluster.directory / "export.tar"


def verified(cluster):
    """The last export, which has to pass `--strict`."""
    expect_strict(tar_path(cluster), get(cluster, "/tlog/vkey").body.decode().strip())
    return tar_path(cluster)


def export(cluster, *flags):
    """Makes a complete export and verifies it."""
    tar_path(cluster).unlink(missing_ok=True)
    cluster.run("export", "--complete", "--out", tar_path(cluster), *flags)
    return verified(cluster)


def between(first, end):
    return ("--from", str(first), "--until", str(end))


def revisions(cluster, name, count, padding=0):
    """Posts revisions of one event, and returns their sequences."""
    events = [event(name, notes=[f"turn {turn} of {name}", "x" * padding]) for turn in range(count)]
    return [
        receipt["sequence"]
        for start in range(0, count, 500)
        for receipt in cluster.append(events[start : start + 500], token=cluster.token)
    ]


class TestRemovals:
    @pytest.fixture(scope="class")
    @classmethod
    def removed(cls, cluster):
        """The sequences of a compacted event and of an erased one."""
        revised, gone = revisions(cluster, "revised", 300, 1000), revisions(cluster, "gone", 3)
        cluster.run("erase", "gone", "--reason", "request", "--wait")
        cluster.run("compact", "--wait")
        return revised, gone

    def test_an_export_without_removals_has_administrative_events_and_nothing_unsigned(self, cluster):
        events = [event("zoneless", start_time="2026-11-24 03:11:25"), event("zoned")]
        cluster.append(events, token=cluster.token)
        path = export(cluster, "--until", str(log_end(cluster)))
        with tarfile.open(path) as archive:
            parts = ["events-00001.ndjson", "events-00001.csv", "administration-00001.csv"]
            assert archive.getnames() == ["README.txt", "proof.txt", *parts, "manifest.json"]
        found = lines(path, "events")
        assert any("action" in line for line in found), "no administrative event"
        timed = {line["unique_id"]: "start_time_utc" in line for line in found if "unique_id" in line}
        assert timed == {"zoneless": False, "zoned": True}
        record = cluster.replay("resource=administration")[-1]
        assert (record["action"], record["details"]["complete"]) == ("events/export", "true")

    def test_every_compacted_and_erased_event_is_accounted_for(self, cluster, removed):
        revised, gone = removed
        path = export(cluster, "--until", str(log_end(cluster)))
        assert labels(path) == dict.fromkeys(revised[:-1], "compacted") | dict.fromkeys(gone, "erased")
        assert "pending" not in causes(path)

    def test_a_period_inside_one_segment_brings_the_later_record_of_that_segment(self, cluster, removed):
        revised, _ = removed
        path = export(cluster, *between(revised[3], revised[6]))
        assert labels(path) == dict.fromkeys(revised[3:6], "compacted")
        assert [line["first"] <= revised[3] for line in lines(path, "removals") if "first" in line] == [True]

    def test_a_period_by_time_has_one_event_before_it_and_one_after_it(self, cluster, removed):
        revised, gone = removed
        times = {row["sequence"]: row["recorded_at"] for row in cluster.replay()}
        path = export(cluster, "--recorded-since", times[revised[-1]], "--recorded-until", times[gone[2]])
        expected = {revised[-2]: "outside", gone[0]: "erased", gone[1]: "erased", gone[2]: "outside"}
        assert labels(path) == expected

    def test_a_default_tar_for_reach_own_hides_what_became_of_events_of_others(self, cluster, removed):
        revised, gone = removed
        path = tar_path(cluster)
        for reach, told in (("own", {"other"}), ("all", {"compacted", "erased"})):
            target = f"/v1/export?format=tar&until={log_end(cluster)}"
            flags = ("--application", "planox2", "--reach", reach, "--permission", "events/export")
            token = cluster.run("token", "create", *flags, "--json").json["token"]
            path.write_bytes(get(cluster, target, token).body)
            found = labels(path)
            assert {found[sequence] for sequence in revised[:-1] + gone} == told, reach
        path.write_bytes(get(cluster, target, cluster.token).body)
        assert labels(path)[revised[0]] == "compacted"


class TestRefusals:
    def test_it_takes_a_period_and_no_other_condition(self, cluster, scratch):
        for query in ("host_name=a", "since=2026-01-01", "search.term=a", "running=true", "revisions=newest"):
            response = get(cluster, f"{TARGET}&{query}")
            assert response.status == 400, query
            assert query.split("=")[0] in response.body.decode()
        for query in ("complete=true", "format=tar&complete=yes", "format=tar&recorded_since=2999-01-01"):
            assert get(cluster, f"/v1/export?{query}").status == 400, query
        out = ("--out", scratch / "refused.tar")
        for flags in ((), ("--out", "refused.csv"), (*out, "--search", "a"), (*out, "--format", "json")):
            cluster.run("export", "--complete", *flags, code=2, cwd=scratch)

    def test_it_needs_to_read_all_audit_events_and_administrative_events(self, cluster):
        def token_with(*permissions):
            flags = [word for permission in permissions for word in ("--permission", permission)]
            return cluster.run("token", "create", "--kind", "admin", "--json", *flags).json["token"]

        user = {"email": "ana@example.com", "password": "a long enough password"}
        account = user | {"records": ["employee"], "roles": ["planox2/administrator"]}
        created = post(cluster.port, "/api/v1/users/create", account | {"token": cluster.admin_token})
        assert created.status == 200
        signed_in = sensitive(cluster.port, "sessions/create", user | {"application": "planox2"})
        session = signed_in.json["data"]["token"]
        assert get(cluster, "/v1/export?resource=administration", session).status == 200
        for name, token, status in (
            ("both", token_with("events/export", "administration/replay"), 200),
            ("events alone", token_with("events/export"), 403),
            ("reach own", session, 403),
        ):
            assert get(cluster, f"{TARGET}&until=2", token).status == status, name
            assert get(cluster, "/v1/self", token).json["may_export_complete"] == (status == 200), name


def restart_nodes(cluster, environment=None):
    cluster.until_equal()
    for node in cluster.founders:
        cluster.kill(node)
    for node in cluster.founders:
        cluster.start(node, environment=environment)
    until(lambda: cluster.post("restarted").status == 200, TIMEOUT, "the cluster takes events")


class TestPendingErasures:
    @pytest.fixture(scope="class")
    @classmethod
    def posted(cls, cluster, scratch):
        """The sequences of two events, in a cluster that cannot compact."""
        hidden, long = revisions(cluster, "hidden", 2), revisions(cluster, "long", NAMED_REVISIONS + 5)
        restart_nodes(cluster, no_room(scratch))
        return SimpleNamespace(hidden=hidden, long=long, period=between(hidden[0], long[-1] + 1))

    def test_a_pending_erasure_is_proven_by_its_own_record(self, cluster, posted):
        cluster.run("erase", "hidden", "--reason", "request")
        path = export(cluster, *posted.period)
        assert (labels(path), causes(path)) == (dict.fromkeys(posted.hidden, "erased"), {"pending"})

    def test_more_revisions_than_the_record_names_give_an_error_and_no_file(self, cluster, posted):
        cluster.run("erase", "long", "--reason", "request")
        path = tar_path(cluster)
        path.unlink()
        # It would otherwise report that the record is not signed yet.
        get(cluster, f"/tlog/proof?sequence={log_end(cluster) - 1}")
        done = cluster.run("export", "--complete", "--out", path, *posted.period, "--wait", "0", code=3)
        assert f"Event {posted.long[0]} is being erased" in done.stderr
        assert not path.exists()

    def test_the_command_waits_until_that_erasure_is_compacted(self, cluster, posted):
        with cluster.spawn("export", "--complete", "--out", tar_path(cluster), *posted.period) as command:
            until(lambda: "is being erased" in command.said(), TIMEOUT, "the export says why it waits")
            restart_nodes(cluster)
            assert command.wait() == 0, command.said()
        assert labels(verified(cluster)) == dict.fromkeys(posted.hidden + posted.long, "erased")


@contextlib.contextmanager
def stalled_export(cluster, end):
    """An export that has begun. The gateway reads no more than its first part until the caller does."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", cluster.port)) as connection:
        connection.sock = socket.socket()
        connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16384)
        connection.sock.settimeout(TIMEOUT)
        connection.sock.connect(("127.0.0.1", cluster.port))
        headers = dict(bearer(cluster.admin_token)) | {"Prefer": "wait=90"}
        connection.request("GET", f"{TARGET}&until={end}", headers=headers)
        response = connection.getresponse()
        assert response.status == 200
        yield response


class TestInterruptions:
    @pytest.fixture(scope="class")
    @classmethod
    def late(cls, cluster):
        """The sequence of an event beyond the first part of an export."""
        for number in range(40):
            revisions(cluster, f"large-{number}", 1, 60000)
        return revisions(cluster, "late", 1)[0]

    def test_an_erasure_that_overtakes_an_export_breaks_it_off_and_the_next_is_complete(self, cluster, late):
        with stalled_export(cluster, late + 1) as response:
            cluster.run("erase", "late", "--reason", "request")
            with pytest.raises((http.client.IncompleteRead, ConnectionError)):
                response.read()
        cluster.run("erase", "late", "--reason", "request", "--wait")
        assert labels(export(cluster, *between(late, late + 1))) == {late: "erased"}

    def test_an_export_goes_on_at_another_leader(self, cluster, late):
        cluster.until_equal()
        leader = cluster.leader()
        with stalled_export(cluster, late + 1) as response:
            cluster.kill(leader)
            until(lambda: cluster.post("failed-over").status == 200, TIMEOUT, "another node leads")
            tar_path(cluster).write_bytes(response.read())
        verified(cluster)

    def test_a_node_that_missed_a_compaction_leads_and_exports_what_it_has(self, cluster):
        (absent,) = set(cluster.founders) - set(cluster.running_nodes())
        missed = revisions(cluster, "missed", 3)
        cluster.run("compact", "--wait")
        cluster.start(absent)
        cluster.make_leader(absent)
        path = export(cluster, *between(missed[0], missed[-1] + 1))
        assert labels(path) in ({}, dict.fromkeys(missed[:-1], "compacted"))
