"""The outcome is the same in every way of reading, follows the manual, and stays out of proofs."""

import csv
import io
import json
import random
import tarfile
from pathlib import Path

import pytest
import verify_leaf
from support.harness import ROOT
from support.wire import event

STOP = "2026-11-24T04:00:00Z"
# By unique_id: further parameters, and the outcome with its note and rule.
CASES = {
    "open": ({}, ("running",)),
    "done": ({"stop_time": STOP, "notes": [{"status": "ok", "error": None}, "Last error: 0"]}, ("ok",)),
    "stated": ({"notes": ["Error 301", {"outcome": "ok"}]}, ("ok", 1, "stated")),
    "member": ({"stop_time": STOP, "notes": [{"errorCode": 1631}]}, ("failed", 0, "member")),
    "text": ({"stop_time": STOP, "notes": ["x" * 300, "エラー"]}, ("failed", 1, "text")),
}
EXPECTED = {name: outcome for name, (_, outcome) in CASES.items()}
MEMBERS = ("outcome", "outcome_note", "outcome_rule")


def outcomes(rows):
    return {row["unique_id"]: tuple(row[name] for name in MEMBERS if name in row) for row in rows}


def search(server, **parameters):
    return server.call("POST", "/api/v1/audit_events_fmp/index", parameters)["data"]["results"]


def table(text):
    return list(csv.reader(io.StringIO(text)))[:-1]


@pytest.mark.cluster(flags=("--checkpoint-every-s", "1"))
class TestCases:
    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def cases(cls, server):
        server.append([event(name, application="planox2", **more) for name, (more, _) in CASES.items()])

    def test_every_way_of_reading_has_the_outcome(self, server):
        page = "/v1/subscriptions/reader/events"
        server.call("POST", "/v1/subscriptions", {"name": "reader", "from": 0})
        ways = {
            **{view: search(server, view=view) for view in ("full", "list", "summary")},
            "replay": server.replay(),
            "history": [server.ask("GET", f"/v1/events/{name}?history=true").lines[0] for name in CASES],
            "CloudEvents": [row["data"] for row in server.replay("format=cloudevents")],
            "subscription": server.call("GET", f"{page}?limit={len(CASES)}")["events"],
            "export": server.call("GET", "/v1/export?format=json")["events"],
        }
        for way, rows in ways.items():
            assert outcomes(rows) == EXPECTED, way
        administration = server.replay("resource=administration")
        assert administration
        assert [row for row in administration if "outcome" in row] == []

    def test_the_tables_of_the_command_line_show_the_outcome(self, server):
        for command in ("search", "history"):
            title, line = server.run(command, "member").stdout.splitlines()
            assert line[title.index("OUTCOME") :].startswith("failed"), f"{title}\n{line}"

    def test_the_filter_selects_by_outcome_and_refuses_other_values(self, server):
        for name in ("ok", "failed", "running"):
            wanted = {unique_id: found for unique_id, found in EXPECTED.items() if found[0] == name}
            assert outcomes(search(server, filters=[f"outcome:{name}"])) == wanted
            assert outcomes(server.replay(f"outcome={name}")) == wanted
        assert search(server, filters=["outcome:ok", "outcome:failed"]) == []
        refused = server.ask("GET", "/v1/events?outcome=error")
        assert refused.status >= 400
        assert b"ok, failed or running" in refused.body

    def test_a_csv_file_gets_a_last_column_on_request(self, server, scratch):
        plain = table(server.ask("GET", "/v1/export").body.decode())
        cells = ["outcome", *(found[0] for found in EXPECTED.values())]
        wanted = [[*row, cell] for row, cell in zip(plain, cells, strict=True)]
        assert table(server.ask("GET", "/v1/export?columns=outcome").body.decode()) == wanted
        assert table(server.run("export", "--columns", "outcome").stdout) == wanted
        with_reasons = table(server.ask("GET", "/v1/export?columns=outcome,reason").body.decode())
        assert [row[:-1] for row in with_reasons] == wanted
        assert [bool(row[-1]) for row in with_reasons[1:]] == [cell == "failed" for cell in cells[1:]]
        for query in ("host", "reason", "outcome&format=tar", "outcome&format=json", "outcome&resource=administration"):
            refused = server.ask("GET", f"/v1/export?columns={query}")
            assert refused.status >= 400, query
            assert b"columns" in refused.body, query
        server.run("export", "--columns", "outcome", "-o", scratch / "refused.tar", code=2)

    def test_a_tar_has_no_outcome_in_its_rows_and_tables(self, server, scratch):
        server.run("export", "-o", scratch / "proof.tar")
        with tarfile.open(scratch / "proof.tar") as archive:
            texts = {member.name: archive.extractfile(member).read().decode() for member in archive}
        assert sum("errorCode" in text for text in texts.values()) >= 2, "rows or tables are missing"
        assert [
            name for name, text in texts.items() if '"outcome":"failed"' in text or ",outcome" in text
        ] == []

    def test_replayed_rows_are_duplicates_when_they_are_appended(self, server, scratch):
        (scratch / "rows.ndjson").write_text(server.run("replay").stdout, encoding="utf-8")
        totals = server.run("append", scratch / "rows.ndjson", "--json").json
        assert (totals["duplicates"], totals["recorded"]) == (len(CASES), 0)


def test_verify_leaf_covers_the_outcome_only_if_it_follows_from_the_notes(server):
    sent = event("proven", application="planox2", notes=["Fehler 5"])
    salt = server.call("POST", "/api/v1/audit_events_fmp/create", sent)["data"]["salt"]
    row = verify_leaf.raw_members(server.ask("GET", "/v1/events?unique_id=proven").body.decode())
    row.pop("written_by_name", None)
    without = {name: value for name, value in row.items() if name not in MEMBERS}
    for members, uncovered in ((row, []), (without, []), (row | {"outcome": '"ok"'}, ["outcome"])):
        assert verify_leaf.verify_row(members, bytes.fromhex(salt))[1] == uncovered


def documented_words(title="kind"):
    manual = Path(ROOT, "docs/reference/outcome.md").read_text(encoding="utf-8")
    lines = manual.split(f"| {title} | words |\n")[1].split("\n\n")[0].splitlines()[1:]
    return {line.split("|")[1].strip(): line.split("|")[2].split() for line in lines}


def draw_notes(source, words):
    def text():
        others = ["0", "0", "0", "7", "1,0", "0x", "０", "rows", "Échec", "ERROR", "法", "ß", "😀"]
        gaps = [*[" "] * 8, "", "", ": ", "=", "-", ", ", "\n", '"', "_", "：", "\\", "\u0301"]
        lists = [*words.values(), words["failure"], others, others, others]
        count = source.randint(1, 6)
        return "".join(source.choice(source.choice(lists)) + source.choice(gaps) for _ in range(count))

    def members():
        names = ["outcome", "Status", "ok", "success", "error", "exit_code", "LastError", "é", "a"]
        values = ["ok", "Failed", "fatal", "0", "", "-", 0, -0.0, 1e-9, None, True, False]
        values += [[], {}, [0], {"error": 1}, text()]
        return {source.choice(names): source.choice(values) for _ in range(source.randint(0, 2))}

    return [
        source.choice([text, text, text, members, lambda: [text()]])() for _ in range(source.randint(1, 2))
    ]


def test_the_verifier_has_the_words_of_the_manual():
    assert {kind: text.split() for kind, text in verify_leaf.WORD_LISTS.items()} == documented_words()
    lists = {"bad status": verify_leaf.BAD_STATUSES.split(), "no error": verify_leaf.NO_ERRORS.split()}
    assert lists == documented_words("list")


def test_each_listed_word_and_drawn_notes_have_the_outcome_that_the_verifier_computes(server):
    words = documented_words()
    source = random.Random(1)
    drawn = [[word] for word in words["failure"]]
    for word in (word for listed in documented_words("list").values() for word in listed):
        drawn += [[{"State": f"{word} (1)"}], [{"error": f"[0] {word.upper()}."}]]
    for word in (word for kind in words if kind != "failure" for word in words[kind]):
        drawn += [[f"{word} error"], [f"{word} a error"], [f"error {word}"], [f"error {word} 0"]]
    drawn += [draw_notes(source, words) for _ in range(1_000)]
    events = [event(f"d{n}", host_name="drawn", application="planox2", notes=d) for n, d in enumerate(drawn)]
    server.append(events[::2])
    unescaped = json.dumps(events[1::2], ensure_ascii=False).encode()
    assert {line["code"] for line in server.ask("POST", "/v1/events", unescaped).lines} == {200}
    lines = server.ask("GET", "/v1/events?host_name=drawn").body.splitlines()
    assert len(lines) == len(drawn)
    for row in (verify_leaf.raw_members(line.decode()) for line in lines):
        found = {name: row[name] for name in MEMBERS if name in row}
        assert found == verify_leaf.outcome_members(row), row["notes"]
