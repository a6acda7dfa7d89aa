"""Filters select the longest values that can be stored, and large local files work or name their limit."""

import gzip
import json
from urllib.parse import urlencode

import pytest
from support import receivers
from support.cluster import TIMEOUT
from support.ports import allocate
from support.program import daybook
from support.wire import event, json_lines

MIB = 2**20
INDEX = "/api/v1/audit_events_fmp/index"
COUNTS = "/api/v1/audit_events_fmp/counts"
BYTES = {"unique_id": 255, "script_name": 1024, "host_name": 255, "file_name": 1024, "updated_in": 255}


def longest(name: str, last: str) -> str:
    """A value at its limit, all of which is percent-encoded in a URL. Two differ only in their end."""
    return ":" * (1 + BYTES[name] % 2) + "ü" * (BYTES[name] // 2 - 1) + last


WANTED = {name: longest(name, "&") for name in BYTES}
OTHER = {name: longest(name, "=") for name in BYTES}
SELECTING = [f"{name}:{value}" for name, value in WANTED.items()]
EXCLUDING = [f"not_{name}:{value}" for name, value in OTHER.items() if name != "unique_id"]
STORED = {"filters": [*SELECTING, EXCLUDING[0]], "search.term": WANTED["file_name"]}


def ids(rows):
    return [row["unique_id"] for row in rows if "unique_id" in row]


@pytest.fixture(scope="class")
def filled(start_cluster, scratch):
    """A server with the two events, which may deliver to the sink `hook`."""
    (secrets := scratch / "secrets").mkdir()
    (secrets / "hook").write_text(f"127.0.0.1\n{receivers.SECRET}\n")
    (secrets / "hook").chmod(0o600)
    server = start_cluster(serve=True, flags=("--sink-secrets", str(secrets), "--sink-allow", "127.0.0.1"))
    server.append([event(application="planox2", **values) for values in (OTHER, WANTED)])
    yield server
    server.assert_healthy()


class TestLongFilters:
    def test_searches_and_counts_select_the_longest_value_of_each_attribute(self, filled):
        filled.call("POST", "/v1/cluster/settings", {"record_reads": True})
        bodies = [{"filters": text} for text in SELECTING + EXCLUDING]
        bodies += [{"filters": SELECTING + EXCLUDING}, {"search.term": WANTED["script_name"]}]
        for body in bodies:
            assert ids(filled.call("POST", INDEX, body)["data"]["results"]) == [WANTED["unique_id"]]
            assert filled.call("POST", COUNTS, body)["data"]["count"] == 1

    def test_a_cursor_is_bound_to_all_of_16_long_filters(self, filled):
        body = {"filters": [f"not_file_name:{longest('file_name', '?')}"] * 16, "page.size": 1}
        first = filled.call("POST", INDEX, body)["data"]
        second = filled.call("POST", INDEX, body | {"page.after": first["next"]})["data"]
        assert sorted(ids(first["results"] + second["results"])) == [WANTED["unique_id"], OTHER["unique_id"]]
        changed = {
            "filters": [f"not_file_name:{longest('file_name', '#')}"] * 16,
            "page.after": first["next"],
        }
        assert filled.ask("POST", INDEX, body | changed).status == 400

    def test_all_long_conditions_fit_into_the_url_of_a_replay_or_export(self, filled):
        conditions = dict(text.split(":", 1) for text in SELECTING + EXCLUDING)
        query = urlencode(conditions | {"search.term": WANTED["file_name"]})
        for target in ("/v1/events?", "/v1/export?format=ndjson&"):
            response = filled.ask("GET", target + query)
            assert response.status == 200, target
            assert ids(response.lines) == [WANTED["unique_id"]], target

    def test_longer_filters_and_terms_are_refused_with_their_limit(self, filled):
        subscription = {"name": "large", "filters": ["not_file_name:" + "x" * 1011] * 4}
        for target, body, detail in (
            (INDEX, {"filters": ["not_script_name:" + "x" * 1025]}, "1040 bytes"),
            (INDEX, {"search.term": "x" * 1025}, "1024 bytes"),
            ("/v1/subscriptions", subscription, "4096 bytes"),
        ):
            response = filled.ask("POST", target, body)
            assert response.status == 400, detail
            assert detail in response.body.decode()

    def test_a_subscription_keeps_long_filters_across_a_restart(self, filled):
        filled.call("POST", "/v1/subscriptions", {"name": "long", "from": 0, **STORED})
        filled.call("POST", "/v1/cluster/seal")
        filled.restart()
        assert ids(filled.call("GET", "/v1/subscriptions/long/events")["events"]) == [WANTED["unique_id"]]

    def test_a_sink_delivers_by_long_filters(self, filled):
        receiver = receivers.Receiver(allocate(1), receivers.webhook)
        receiver.start()
        try:
            settings = {"name": "hook", "kind": "webhook", "address": f"http://127.0.0.1:{receiver.port}/"}
            filled.call("POST", "/v1/sinks", {**settings, "from": 0, **STORED})
            receivers.wait_for(receiver, [WANTED["unique_id"]], TIMEOUT, "the receiver")
            assert set(receiver.taken) == {WANTED["unique_id"]}
            assert (
                filled.call("POST", "/v1/sinks/hook/update", {"filters": EXCLUDING})["filters"] == EXCLUDING
            )
        finally:
            receiver.stop()

    def test_search_report_and_erase_take_long_filters(self, filled):
        flags = [word for text in SELECTING + EXCLUDING for word in ("--filter", text)]
        assert filled.run("search", WANTED["script_name"], "--count", *flags).output.strip() == "1"
        flags += ["--search", WANTED["script_name"]]
        assert WANTED["script_name"] in filled.run("report", "scripts", "--json", *flags).output
        output = filled.run("erase", "--at-most", "1", "--reason", "test", *flags).output
        assert "erased 1 unique_id" in output
        assert "too long" not in output
        assert ids(filled.call("POST", INDEX, {"count": True})["data"]["results"]) == [OTHER["unique_id"]]

    def test_a_term_may_have_line_breaks(self, filled):
        filled.append([event("lines", application="planox2", script_name="first\nsecond")])
        body = {"search.term": "first\nsecond"}
        assert ids(filled.call("POST", INDEX, body)["data"]["results"]) == ["lines"]
        assert filled.call("POST", COUNTS, body)["data"]["count"] == 1
        filled.call("POST", "/v1/subscriptions", {"name": "lines", "from": 0, **body})
        assert ids(filled.call("GET", "/v1/subscriptions/lines/events")["events"]) == ["lines"]


def test_alert_check_reads_over_64_mib_and_the_files_that_append_reads(scratch):
    rules, path = scratch / "rules", scratch / "events"
    rules.write_text('from = a@example.com\nalert = notes contains "error" -> devs@example.com\n')
    last = json_lines([event("last", notes=["an error"])])
    path.write_bytes((b" " * 1023 + b"\n") * 65 * 1024 + last)
    assert (
        f"line {65 * 1024 + 1}: notes contains" in daybook("alert", "check", rules, "--events", path).output
    )
    path.write_bytes(gzip.compress(b'{"unique_id":x}\n' + last))
    output = daybook("alert", "check", rules, "--events", path, code=1).output
    assert "line 1: no event" in output
    assert "line 2: notes contains" in output


def test_a_configuration_may_have_1_mib_and_a_longer_one_names_the_limit(scratch):
    (path := scratch / "settings").write_text("data = new\n".ljust(MIB, "#"))
    daybook("config", "serve", "--config", path, cwd=scratch)
    path.write_text("data = new\n".ljust(MIB + 1, "#"))
    output = daybook("config", "serve", "--config", path, cwd=scratch, code=2).output
    assert f"--config: {path} is larger than {MIB} bytes" in output


@pytest.mark.cluster(serve=True)
def test_login_writes_no_file_that_it_cannot_read(cluster, scratch):
    def run(*words, code=0):
        home = {"HOME": str(scratch), "XDG_CONFIG_HOME": None}
        return cluster.run(*words, code=code, environment=home).output

    path = scratch / ".config/daybook/connections"
    run("login", "first")
    first = path.read_bytes()

    def padded(size):
        line = b'{"name":"filler","to":"%s","token":"t"}\n'
        return first + line % (b"x" * (size - len(first) - len(line % b"")))

    path.write_bytes(padded(16 * MIB - 10))
    assert f"{path} would be larger than {16 * MIB} bytes" in run("login", "second", code=4)
    is_unchanged = path.read_bytes() == padded(16 * MIB - 10)
    assert is_unchanged
    run("logout", "filler")
    assert json.loads(path.read_bytes())["name"] == "first"
    path.write_bytes(padded(16 * MIB + 1))
    assert f"{path} is larger than {16 * MIB} bytes" in run("status", "--as", "first", code=4)
    assert cluster.stop() == 0
