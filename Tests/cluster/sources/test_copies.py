"""`append` copies an export faithfully, and says when a repeated import changes less than it seems to."""

import csv
import io
import json
import os
import re
import socket

import pytest
from support.cluster import Cluster
from support.harness import until
from support.wire import event, json_lines

START, STOP = "2026-07-01 02:00:00.123456", "2026-07-01 02:10"
COMPARED = ("application", "start_time_utc", "stop_time_utc", "notes")


@pytest.fixture(scope="module")
def stores(tmp_path_factory):
    """A source whose application is in New York, and a target where it is in UTC."""
    scratch = tmp_path_factory.mktemp("copies")
    with Cluster(scratch / "source", serve=True) as source, Cluster(scratch / "target", serve=True, fake_clock=True) as target:
        source.run("application", "update", "planox2", "--time-zone", "America/New_York")
        yield source, target


def run(script, name, result=None, **more):
    stop = {"stop_time": STOP, "notes": [{"outcome": result}]} if result else {}
    return event(f"{script}-{name}", **{"application": "planox2", "script_name": script, "start_time": START, **stop, **more})


def current(server, script, token=None):
    rows = server.run("search", "-q", f"script:{script}", "--limit", "500", "--json", token=token).rows
    return {row["unique_id"]: [row.get(name) for name in COMPARED] for row in rows}


def export(source, script, form="ndjson", *flags):
    path = source.directory / f"{script}.{form}"
    path.write_bytes(source.run("export", "-q", f"script:{script}", "--format", form, *flags, text=False).stdout)
    return path


def there_and_back(script):
    return [run(script, "back", "failed"), run(script, "back", "ok"), run(script, "back", "failed", expected_revision=2)]


def assert_copies(stores, script, path, *flags):
    source, target = stores
    said = target.run("append", path, "--copy", *flags).stderr
    assert not re.search("warning: (?!rows of erased)", said)
    assert current(target, script) == current(source, script) != {}
    before = target.replay()
    target.run("append", "-", "--copy", input=path.read_bytes(), text=False)
    assert target.replay() == before
    return said


@pytest.mark.parametrize("form", ["ndjson", "csv"])
def test_a_copy_of_random_histories_equals_its_source_and_a_second_one_records_nothing(stores, rng, form):
    source, highest = stores[0], dict.fromkeys(range(120), 0)
    for step in range(7):
        posts = []
        for name in range(step * 15, 120):
            result = rng.choice([None, None, "ok", "failed"])
            more = rng.choice([{}, {}, {"updated_in": "retry"}, {"start_time": "07/01/2026 01:00"}])
            # A table cannot tell a run that was reopened on purpose from a late start.
            if rng.random() < 0.5 and (result or form == "ndjson"):
                more["expected_revision"] = highest[name]
            posts.append(run(form, name, result, **more))
        for name, receipt in enumerate(source.append(posts), step * 15):
            highest[name] = max(highest[name], receipt["revision"])
    assert_copies(stores, form, export(source, form, form))


def test_other_times_need_a_copy_which_corrects_them_also_after_the_zone_was_changed(stores):
    source, target = stores
    source.append(there_and_back("plain"))
    path = export(source, "plain")
    for flags in (("--dry-run",), ()):
        assert "other times" in target.run("append", path, *flags, code=1).stderr
    assert current(target, "plain") == {}
    assert "T06:00:00.123456Z" in target.run("append", path, "--dry-run", "--copy").stdout
    target.append(there_and_back("plain")[:2])
    target.run("application", "update", "planox2", "--time-zone", "America/New_York")
    done = target.run("append", path, "--json")
    assert "1 event has another current revision" in done.stderr
    assert (done.json["duplicates"], done.json["not_current"]) == (3, 1)
    assert_copies(stores, "plain", path)
    target.run("application", "update", "planox2", "--time-zone", "UTC")
    assert source.run("append", path).stderr == ""


def test_a_killed_copy_resumes_before_the_row_that_is_not_current_yet(stores, tmp_path):
    source, target = stores
    source.append([*there_and_back("killed"), run("killed", "last")])
    path, checkpoint = export(source, "killed"), tmp_path / "checkpoint"
    reading, writing = os.pipe()
    os.write(writing, path.read_bytes())
    with target.spawn("append", "-", "--copy", "--checkpoint", checkpoint, stdin=reading) as process:
        until(checkpoint.exists, 60, "the checkpoint is written")
        process.process.kill()
    os.close(reading)
    os.close(writing)
    assert json.loads(checkpoint.read_text())["next_line"] == 3
    assert_copies(stores, "killed", path, "--checkpoint", checkpoint)


def test_a_compacted_export_brings_an_earlier_copy_up_to_date(stores):
    source, posts = stores[0], there_and_back("compacted")
    source.append(posts[:2])
    said = assert_copies(stores, "compacted", export(source, "compacted"))
    assert "set both as in the source" in said and "Legal holds and settings are not copied" in said
    source.append(posts[2:])
    source.run("compact", "--wait")
    path = export(source, "compacted", "ndjson", "--include-removed")
    assert '"compacted":true' in path.read_text()
    assert_copies(stores, "compacted", path)


def test_an_import_moves_no_event_but_its_advice_does(stores):
    target = stores[1]
    tokens = {
        slug: target.call("POST", "/api/v1/tokens/create", {"application": slug, "name": "reader", "permissions": ["audit_events_fmp/index"]})["data"]["token"]
        for slug in ("planox2", "planoorder")
    }

    def append(slug, *flags):
        return target.run("append", "-", "--application", slug, *flags, input=json.dumps(event("pay", script_name="pay")))

    def assert_only_in(slug):
        assert [row[0] for row in current(target, "pay").values()] == [slug]
        assert [name for name, token in tokens.items() if current(target, "pay", token)] == [slug]

    append("planox2")
    assert "`daybook erase`, and import again with --anew 2" in append("planoorder").stderr
    assert "1 recorded" in append("planoorder", "--set", "updated_in=moved").stdout
    assert_only_in("planox2")
    target.run("erase", "pay", "--reason", "wrong application")
    assert "--anew 2" in append("planoorder").stderr
    assert "1 recorded" in append("planoorder", "--anew", "2").stdout
    assert "1 already there" in append("planoorder", "--anew", "2").stdout
    assert_only_in("planoorder")
    target.run("erase", "pay~2", "--reason", "on request")
    assert "--anew 3" in append("planoorder", "--anew", "2").stderr
    assert current(target, "pay") == {}


def test_compacted_events_are_counted_apart_and_only_they_are_recorded_anew(stores, tmp_path):
    target, path = stores[1], tmp_path / "saved.ndjson"
    old = [run("aged", "old"), run("aged", "old", "failed", expected_revision=1), run("aged", "kept")]
    target.append(old)
    target.advance(40)
    target.append([run("aged", "kept", "ok")])
    before = current(target, "aged")
    target.run("compact", "--policy", "newer-than:36", "--wait")
    path.write_bytes(json_lines(old))
    done = target.run("append", path)
    assert "3 rows were recorded before, but removed by a compaction" in done.stdout
    advice = re.search(r"--anew \S+", done.stderr)[0].split()
    assert [target.run("append", path, *advice, "--json").json["recorded"] for _ in range(2)] == [1, 0]
    assert current(target, "aged") == {"aged-old~2": before["aged-old"], "aged-kept": before["aged-kept"]}
    # A removed event has nothing that another script could replace.
    path.write_bytes(json_lines([run("aged", "old", "ok", script_name="successor")]))
    assert target.run("append", path, "--json").json["recorded"] == 1


@pytest.mark.parametrize("form", ["csv", "ndjson"])
def test_an_export_without_its_closing_row_has_only_events(stores, form):
    source = stores[0]
    source.append([run("bare", name) for name in "ab"])
    done = source.run("export", "-q", "script:bare", "--format", form, "--no-closing-row")
    assert "End of the export: 2 rows" in done.stderr
    response = source.ask("GET", f"/v1/export?q=script:bare&format={form}&closing_row=false")
    for text in (done.stdout, response.body.decode()):
        rows = csv.DictReader(io.StringIO(text)) if form == "csv" else map(json.loads, text.splitlines())
        assert [row["unique_id"] for row in rows] == ["bare-a", "bare-b"]


def test_the_closing_row_stays_where_nothing_else_would_show_a_break(stores):
    source = stores[0]
    for form in ("json", "tar"):
        assert b"only with csv" in source.ask("GET", f"/v1/export?format={form}&closing_row=false").body
        source.run("export", "--format", form, "--no-closing-row", code=2)
    with socket.create_connection(("127.0.0.1", source.port)) as connection:
        head = f"GET /v1/export?closing_row=false HTTP/1.0\r\nAuthorization: Bearer {source.admin_token}"
        connection.sendall(f"{head}\r\n\r\n".encode())
        with connection.makefile("rb") as response:
            assert b"needs HTTP/1.1" in response.read()


def test_a_copy_warns_of_utc_times_that_a_spreadsheet_has_respelled(stores):
    source, target = stores
    source.append([run("dotted", "one", "ok")])
    path = export(source, "dotted", "csv")
    path.write_text(re.sub(r"2026-07-01[T ](\d\d:\d\d)[:.\dZ]*", r"21.07.2026 \1", path.read_text()))
    assert "warning: start_time_utc in line 2" in target.run("append", path, "--copy").stderr
