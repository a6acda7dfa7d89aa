"""The parts of the Python library that need no server: cursors, settings, requests and the spool's files."""

import json
import re
import stat
import time
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal

import pytest
from daybook import Restart, SpoolError, _json, _posting, _spool
from daybook._rows import Cursor, read_row
from daybook._settings import read_token, read_urls
from daybook._spool import Spool

A, B, C = (f"http://{name}.invalid:7400" for name in "abc")


def random_cursor(rng):
    return Cursor(rng.randbytes(16).hex(), *(rng.getrandbits(rng.randint(1, 62)) for _ in range(2)))


def test_a_cursor_is_read_whole_or_refused(rng):
    assert Cursor.parse(None) == Cursor.parse("") == Cursor("", 0, 0)
    for _ in range(1000):
        cursor = random_cursor(rng)
        text = str(cursor)
        assert Cursor.parse(text) == cursor
        place = rng.randint(0, len(text))
        with pytest.raises(ValueError, match="is not the cursor of a row"):
            Cursor.parse(text[:place] + rng.choice(": -+_\n\r.x٣") + text[place:])


def test_a_rows_cursor_continues_behind_it_and_a_restart_comes_once(rng):
    for _ in range(300):
        origin = random_cursor(rng)
        sequence = origin.seen + rng.randrange(3)
        for row in ({"unique_id": "a"}, {"removal": {"reason": "erased", "sequences": [[1, 2]]}}):
            behind = read_row(row | {"sequence": sequence}, "", origin).cursor
            assert Cursor.parse(behind) == (origin.log, sequence + 1, origin.seen)
        row = {"sequence": sequence, "restart": {"reason": "restored"}}
        restart = read_row(row, "", origin)
        assert restart == Restart("restored", f"{origin.log}:0:{sequence + 1}")
        assert read_row(row, "", Cursor.parse(restart.cursor)) is None


def test_a_huge_number_in_a_note_does_not_stop_a_reader():
    ((row, _),) = _json.decode_lines(b'\n{"sequence":1,"notes":[%b]}\n\n' % (b"7" * 5000))
    assert (row["sequence"], str(row["notes"][0])) == (1, "7" * 5000)


def test_numbers_that_json_cannot_keep_become_text_as_in_swift():
    notes = [Decimal("1.1"), float("nan"), {"ü": float("-inf")}, 0.1]
    assert _json.encode(notes).decode() == '["1.1","nan",{"ü":"-inf"},0.1]'


def test_rows_keep_the_text_that_the_server_sent(rng):
    notes = ["1e999", "0.10", "7" * 5000, r'"\"events\":[{ü\u2028"', '"\u2028"', '{"events":[{}]}', "[ ]"]
    for _ in range(100):
        texts = [
            f'{{"notes":[{rng.choice(notes)}],"sequence":{number}}}' for number in range(rng.randrange(5))
        ]
        rows = _json.decode_lines("\n".join(texts).encode())
        assert [(row["sequence"], text) for row, text in rows] == list(enumerate(texts))
        page = '{"events":[\n' + rng.choice((",", ",\n")).join(texts) + '\n],"sequence":9}'
        taken, rest = _json.take_rows(page.encode(), '"events":[')
        assert (taken, _json.decode(rest)) == (rows, {"events": [], "sequence": 9})
        with pytest.raises(ValueError):
            _json.decode(_json.take_rows(page[: rng.randrange(len(page))].encode(), '"events":[')[1])


def test_addresses_are_read_as_by_the_commands():
    text = (
        "HTTP://A.invalid/, https://b.invalid,https://c.invalid/audit/,http://[::1]:80,http://a.invalid:7400"
    )
    assert read_urls(text) == [A, "https://b.invalid:7400", "https://c.invalid:443/audit", "http://[::1]:80"]
    for wrong in (
        "a.invalid",
        "ftp://a",
        f"{A},",
        f"{A}/v1",
        f"{A}?x",
        "http://a:70000",
        "http://u:secret@a",
    ):
        with pytest.raises(ValueError, match="expected http://HOST:PORT") as refusal:
            read_urls(wrong)
        assert "secret" not in str(refusal.value)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_token_file_may_come_from_windows(tmp_path, monkeypatch, encoding):
    monkeypatch.setenv("DAYBOOK_TOKEN", "other")
    monkeypatch.setenv("DAYBOOK_TOKEN_FILE", str(tmp_path / "token"))
    (tmp_path / "token").write_bytes("dbk_app_1_2\r\n".encode(encoding))
    assert read_token(None) == "dbk_app_1_2"
    (tmp_path / "token").write_bytes("token: dbk_app_1_2\r\n".encode(encoding))
    with pytest.raises(ValueError, match="does not contain a token: expected one word of ASCII text$"):
        read_token(None)


def test_requests_keep_the_order_and_their_limits(rng, monkeypatch):
    monkeypatch.setattr(_posting, "REQUEST_BYTES", 1000)
    monkeypatch.setattr(_posting, "REQUEST_EVENTS", 4)
    events = [{"unique_id": str(number), "notes": ["ü\n" * rng.choice((0, 1, 150))]} for number in range(500)]
    requests = list(_posting._requests(events))
    assert all(0 < len(lines) <= 4 and len(b"\n".join(lines)) < 1000 for _, lines in requests)
    sent = [
        (id, json.loads(line)["notes"]) for request in requests for id, line in zip(*request, strict=True)
    ]
    assert sent == [(event["unique_id"], event["notes"]) for event in events]


def test_a_spool_is_a_bounded_queue_whatever_the_clock_does(tmp_path, rng, monkeypatch):
    monkeypatch.setattr(time, "time_ns", lambda: rng.getrandbits(rng.randint(1, 61)))
    monkeypatch.setattr(_spool, "MOST_FILES", 6)
    spools = [Spool(tmp_path, urls, 300) for urls in ([A], [A, B])]
    expected, refusals = [], 0
    for step in range(150):
        spool = rng.choice(spools)
        lines = [b"%d" % step * rng.randint(1, 15) for _ in range(rng.randint(1, 3))]
        size = sum(len(line) + 1 for file in [*expected, lines] for line in file)
        if expected and rng.random() < 0.35:
            spool.remove(spool.waiting()[0], [])
            del expected[0]
        elif len(expected) == 6 or size > 300:
            refusals += 1
            with pytest.raises(SpoolError, match="is full"):
                spool.add(lines)
        else:
            spool.add(lines)
            expected.append(lines)
        assert [spool.read(name) for name in spool.waiting()] == expected
        assert spool.is_empty() == (not expected)
    assert refusals > 0


def test_threads_keep_their_own_order_in_a_spool(tmp_path):
    spool = Spool(tmp_path, [A], 10_000)
    with ThreadPoolExecutor(4) as threads:
        list(threads.map(lambda name: [spool.add([b"%d%d" % (name, n)]) for n in range(10)], range(4)))
    lines = [line for name in spool.waiting() for line in spool.read(name)]
    assert sorted(lines, key=lambda line: line[0]) == [b"%02d" % number for number in range(40)]


def test_the_files_of_a_spool(tmp_path):
    tmp_path.chmod(0o755)
    Spool(tmp_path, [A], 100).add([b"{}", b"[]"])
    (waiting,) = tmp_path.glob("*.ndjson")
    assert re.fullmatch(r"\d{20}-6\.ndjson", waiting.name) and waiting.read_bytes() == b"{}\n[]\n"
    assert json.loads((tmp_path / "spool.json").read_text()) == {
        "version": 1,
        "urls": [A],
        "answered": False,
        "applications": {},
    }
    assert stat.S_IMODE(tmp_path.stat().st_mode) == 0o700
    assert {stat.S_IMODE(file.stat().st_mode) for file in tmp_path.iterdir()} == {0o600}


def test_waiting_events_never_go_to_another_cluster(tmp_path):
    first, other = Spool(tmp_path, [A, B], 100), Spool(tmp_path, [C], 100)
    first.bind()
    first.add([b"{}"])
    for use in (other.waiting, lambda: other.add([b"{}"]), lambda: Spool(tmp_path, [C], 100)):
        with pytest.raises(SpoolError, match=f"wait for {A}, {B}"):
            use()
    assert len(Spool(tmp_path, [B], 100).waiting()) == 1


@pytest.mark.parametrize(
    ("name", "text", "message"),
    [
        ("spool.json", '{"version":2}', "has version 2"),
        ("spool.json", '{"vers', "is damaged"),
        ("letter.txt", "", "has other files"),
    ],
)
def test_a_folder_that_is_no_such_spool_is_refused(tmp_path, name, text, message):
    (tmp_path / name).write_text(text)
    with pytest.raises(SpoolError, match=message):
        Spool(tmp_path, [A], 100)
    assert (tmp_path / name).read_text() == text
