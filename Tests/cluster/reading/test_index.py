"""The index of events against a model: newest revisions, searched, filtered, sorted, in pages by number
and by cursor, over tail and archive, while events are appended, erased and compacted and leaders die.

The model is a list of what was posted and receipted. Segments are small, so that there are many.
"""

import datetime
import json
import random
import re
import unicodedata
import urllib.parse
from pathlib import Path

import pytest
from support.amounts import scaled
from support.cluster import SMALL_SEGMENTS, USUAL_TOKEN
from support.harness import FILES, SEED
from support.wire import event, post

INDEX = "/api/v1/audit_events_fmp/index"
GENERATED = 2000
LONG_EVENTS = {"search.term": "long-", "search.attributes": ["unique_id"]}
TEXTS = ("unique_id", "script_name", "host_name", "file_name", "updated_in")
UTC = datetime.UTC


def microseconds(text):
    """A time as posts have it, as microseconds since 1970."""
    if "/" in text:
        form = "%m/%d/%Y %I:%M" if text.endswith("M") else "%m/%d/%Y %H:%M"
        form += ":%S" * (text.count(":") > 1) + ".%f" * ("." in text)
        time = datetime.datetime.strptime(text, form + " %p" * text.endswith("M"))
    else:
        time = datetime.datetime.fromisoformat(text)
    time = time if time.tzinfo else time.replace(tzinfo=UTC)
    return (time - datetime.datetime(1970, 1, 1, tzinfo=UTC)) // datetime.timedelta(microseconds=1)


def folded(text):
    """The text whatever its case, with accents behind their letters."""
    return unicodedata.normalize("NFD", unicodedata.normalize("NFD", text).casefold())


def reads(term, text):
    """Whether people find the term in the text; a letter without its accents is another one."""
    return re.search(re.escape(folded(term)) + "(?![\u0300-\u036f])", folded(text)) is not None


def unescaped(notes):
    """The JSON of notes without escapes."""
    letters = {"n": "\n", "r": "\r", "t": "\t"}
    text = json.dumps(notes, ensure_ascii=False)
    return re.sub(r"\\(.)", lambda found: letters.get(found[1], found[1]), text)


class Model:
    """What was recorded, as small as it can be written."""

    def __init__(self):
        self.rows = {}
        self.started = {}
        self.recorded = {}
        self.erased = set()
        self.late_starts = set()

    def take(self, posted, receipt):
        if not receipt["duplicate"]:
            self.rows[receipt["sequence"]] = posted
            self.started[receipt["sequence"]] = microseconds(posted["start_time"])
            self.recorded[receipt["sequence"]] = microseconds(receipt["recorded_at"])
            if "current" in receipt:
                self.late_starts.add(receipt["sequence"])

    def newest(self, end=None):
        """Sequences of the newest revision of each unique_id below `end`."""
        newest = {}
        for sequence, row in sorted(self.rows.items()):
            if sequence in self.late_starts:
                continue
            if (end is None or sequence < end) and row["unique_id"] not in self.erased:
                newest[row["unique_id"]] = sequence
        return sorted(newest.values())

    def finds(self, sequence, search):
        row = self.rows[sequence]
        term = search.get("search.term")
        names = search.get("search.attributes", [*TEXTS, "notes"])
        texts = [row.get(name) for name in names if name != "notes"]
        if "notes" in names and "notes" in row:
            texts.append(unescaped(row["notes"]))
        if term and not any(reads(term, text) for text in texts if text is not None):
            return False
        return all(self.meets(sequence, text) for text in search.get("filters", []))

    def meets(self, sequence, text):
        """Whether the event is as one of the filters says."""
        row, started, recorded = self.rows[sequence], self.started[sequence], self.recorded[sequence]
        name, _, value = text.partition(":")
        if name in TEXTS:
            return row.get(name) == value
        if name.startswith("not_"):
            return row.get(name.removeprefix("not_")) != value
        if name in ("running", "finished"):
            return ("stop_time" in row) == (name == "finished")
        if name in ("longer_than", "shorter_than"):
            if "stop_time" not in row:
                return False
            lasted = microseconds(row["stop_time"]) - started
            bound = int(value) * 1_000_000
            return lasted > bound if name == "longer_than" else lasted < bound
        time = recorded if name.startswith("recorded_") else started
        return (time >= microseconds(value)) == name.endswith("since")

    def search(self, search, end=None):
        """The sequences that a search finds, in its order."""
        found = [sequence for sequence in self.newest(end) if self.finds(sequence, search)]
        if search.get("sort.by") == "start_time":
            found.sort(key=lambda place: (self.started[place], place))
        return found[::-1] if search.get("sort.order") == "desc" else found


class Index:
    """A store with an index, and the model of it."""

    def __init__(self, cluster, source):
        self.cluster, self.random = cluster, source
        self.port, self.token, self.admin = cluster.port, cluster.token, cluster.admin_token
        self.model = Model()
        self.number = 0

    def append(self, events):
        for posted, receipt in zip(events, self.cluster.append(events, self.token), strict=True):
            self.model.take(posted, receipt)

    def run(self, *words, code=0):
        return self.cluster.run(*words, token=self.token, code=code)

    def generate(self, count):
        """Events with revisions: the later ones of an id are finished as a rule."""
        events = []
        for _ in range(count):
            self.number += 1
            turn = self.number // 100
            start = datetime.datetime(2026, 11, 1, tzinfo=UTC) + datetime.timedelta(
                minutes=self.random.randrange(turn * 40, turn * 40 + 400)
            )
            made = event(
                f"made-{self.random.randrange(self.number)}",
                script_name=f"Script {turn // 4 + self.random.randrange(3)}",
                host_name=f"host-{turn // 10 + self.random.randrange(2)}",
                file_name=self.random.choice(["A.fmp12", "B.fmp12", "Büro.fmp12"]),
                start_time=start.isoformat().replace("+00:00", "Z"),
                notes=[{"number": self.number, "text": "näh" * self.random.randrange(4)}],
            )
            if self.random.random() < 0.6:
                made["stop_time"] = (start + datetime.timedelta(minutes=3)).isoformat()
            if self.random.random() < 0.2:
                made["updated_in"] = f"Button {self.random.randrange(5)}"
            events.append(made)
        return events

    def ask(self, search, expected=200):
        answer = post(self.port, INDEX, {"token": self.token, **search}, timeout=60)
        assert answer.status == expected, f"the status of {search} ({answer.body[:300]!r})"
        return answer.json["data"] if expected == 200 else answer.json

    def pages(self, search, between=None):
        """All answers by cursor."""
        answers = [self.ask(search)]
        while "next" in answers[-1]:
            if between:
                between()
            answers.append(self.ask({**search, "page.after": answers[-1]["next"]}))
        return answers

    def conditions(self):
        """All that can be asked of an event, most of it so that one event meets it."""
        rows = self.model.rows
        sequence = self.random.choice(list(rows))
        row, other = rows[sequence], rows[self.random.choice(list(rows))]
        recorded = (
            datetime.datetime(1970, 1, 1, tzinfo=UTC)
            + datetime.timedelta(microseconds=self.model.recorded[sequence])
        ).isoformat()
        return [
            f"since:{row['start_time']}",
            f"until:{row['start_time']}",
            "running",
            "finished",
            f"recorded_since:{recorded}",
            f"recorded_until:{recorded}",
            "longer_than:60",
            "shorter_than:3600",
            *(f"{name}:{row[name]}" for name in TEXTS[1:] if name in row),
            *(f"not_{name}:{other[name]}" for name in TEXTS[1:] if name in other),
        ]

    def a_search(self):
        """Something to search for, at random, of which there is something as a rule."""
        source, rows = self.random, self.model.rows
        row = rows[source.choice(list(rows))]
        search = {"page.size": source.choice([50, 333, 1000])}
        if source.random() < 0.7:
            name = source.choice([name for name in TEXTS if name in row])
            text = row[name]
            start = source.randrange(len(text))
            search["search.term"] = source.choice([str.upper, str])(text[start : start + 6])
            if not search["search.term"].strip():
                del search["search.term"]
            elif source.random() < 0.5:
                search["search.attributes"] = source.sample([*TEXTS, "notes"], 3)
        search["filters"] = [name for name in self.conditions() if source.random() < 0.12]
        if source.random() < 0.8:
            search["sort.by"] = source.choice(["sequence", "start_time", "recorded_at"])
            search["sort.order"] = source.choice(["asc", "desc"])
        return search


def by_replay(index, count):
    """Replays by the same conditions have the same events, and their older revisions."""
    rows = 0
    for _ in range(count):
        named = {}
        for text in index.conditions():
            name, _, value = text.partition(":")
            if index.random.random() < 0.15:
                named["until_time" if name == "until" else name] = value or "true"
        replayed = index.cluster.replay(urllib.parse.urlencode(named), index.token)
        found = [row["sequence"] for row in replayed if "erased" not in row]
        texts = [name if value == "true" else f"{name}:{value}" for name, value in named.items()]
        model = index.model
        assert found == [
            place
            for place, row in sorted(model.rows.items())
            if row["unique_id"] not in model.erased and all(model.meets(place, text) for text in texts)
        ], f"a replay by {named}"
        rows += len(found)
    return rows


def sequences(answers):
    return [row["sequence"] for answer in answers for row in answer["results"]]


def agree(index, count):
    """So many searches find what the model finds; returns how many rows."""
    rows = 0
    for _ in range(count):
        search = {**index.a_search(), "count": True}
        answers, expected = index.pages(search), index.model.search(search)
        assert sequences(answers) == expected, f"what {search} finds"
        assert {answer["count"] for answer in answers} == {len(expected)}, f"the count of {search}"
        assert all(answer["complete"] for answer in answers), f"{search} is cut short"
        size = search["page.size"]
        number = index.random.randrange(1, len(expected) // size + 3)
        page = index.ask({**search, "page.number": number})
        assert sequences([page]) == expected[(number - 1) * size : number * size], (
            f"page {number} of {search}"
        )
        rows += len(expected)
    return rows


def erase(index, unique_id):
    answer = post(
        index.port,
        "/api/v1/audit_events_fmp/erase",
        {"token": index.admin, "unique_id": unique_id, "reason": "a test"},
    )
    assert answer.status == 200, f"the erasure ({answer.body!r})"
    index.model.erased.add(unique_id)


def printed_sequences(done):
    return [row["sequence"] for row in done.rows]


class Searches:
    """The steps that `serve` and a cluster share."""

    def test_the_sample_and_generated_events_with_revisions_are_recorded(self, index):
        events = [json.loads(line) for line in Path(FILES, "events-2k.ndjson").read_bytes().splitlines()]
        for start in range(0, len(events), 500):
            index.append(events[start : start + 500])
        for _ in range(GENERATED // 250):
            index.append(index.generate(250))

    def test_searches_find_what_the_model_finds(self, index):
        assert agree(index, 24) > 3000, "the searches find too little to show anything"

    def test_replays_find_the_same_by_the_same_conditions(self, index):
        assert by_replay(index, 12) > 500, "the replays find too little to show anything"

    def test_rows_are_what_read_answers(self, index):
        for row in index.ask({"page.size": 200, "sort.order": "desc"})["results"]:
            body = {"token": index.token, "unique_id": row["unique_id"]}
            assert row == post(index.port, "/api/v1/audit_events_fmp/read", body).json["data"]

    def test_pages_by_cursor_are_of_one_moment_while_events_are_appended(self, index):
        for by, order in (
            ("sequence", "asc"),
            ("recorded_at", "desc"),
            ("start_time", "asc"),
            ("start_time", "desc"),
        ):
            search = {"filters": ["running"], "page.size": 100, "sort.by": by, "sort.order": order}
            expected = index.model.search(search)
            answers = index.pages(search, lambda: index.append(index.generate(20)))
            assert sequences(answers) == expected, f"by {by} {order}"

    def test_erased_events_are_gone_at_once_also_behind_cursors(self, index):
        newest = index.model.newest()
        search = {"page.size": 10}
        first = index.ask(search)
        for place in (first["results"][-1]["sequence"], newest[20], newest[-1]):
            erase(index, index.model.rows[place]["unique_id"])
        rest = index.pages({**search, "page.size": 1000, "page.after": first["next"]})
        left = set(index.model.newest())
        assert sequences(rest) == [place for place in newest[10:] if place in left]
        agree(index, 6)


# A busy machine needs more than the default deadline for the longest searches.
@pytest.mark.cluster(flags=SMALL_SEGMENTS, gateway_flags=("--request-deadline-ms", "60000"))
class TestThreeNodes(Searches):
    SEARCH = ("search", "script 1", "--attribute", "script_name", "--filter", "running")

    @pytest.fixture(scope="class")
    @classmethod
    def index(cls, cluster, rng):
        return Index(cluster, rng)

    @pytest.fixture
    def expected(self, index):
        """The sequences that SEARCH finds."""
        term = {"search.term": "script 1", "search.attributes": ["script_name"]}
        return index.model.search(term | {"filters": ["running"], "sort.order": "desc"})

    def test_a_compaction_changes_nothing_that_is_found(self, cluster, index):
        assert cluster.run("compact", "--wait", "--json").json["state"] == "completed"
        assert agree(index, 10) > 500, "the searches find too little to show anything"

    def test_a_change_of_leader_between_pages_changes_nothing_that_is_found(self, cluster, index):
        search = {"page.size": 1000, "sort.order": "desc", "count": True}
        expected = index.model.search(search)
        answers = index.pages(search, lambda: cluster.restart(cluster.kill_leader()))
        assert len(answers) > 2
        assert sequences(answers) == expected

    def test_search_prints_as_many_json_rows_as_the_limit_says(self, index, expected):
        for limit in (0, 3, 700):
            found = printed_sequences(index.run(*self.SEARCH, "--json", "--limit", str(limit)))
            assert found == expected[: limit or None], f"--limit {limit}"

    def test_search_says_how_to_go_on_with_after(self, index, expected):
        done = index.run(*self.SEARCH, "--limit", "2")
        assert len(done.stdout.splitlines()) == 3, "not a title and two rows"
        after = done.stderr.split("--after ")[1].strip()
        rest = index.run(*self.SEARCH, "--json", "--limit", "0", "--after", after)
        assert printed_sequences(rest) == expected[2:]

    def test_search_counts(self, index, expected):
        assert int(index.run(*self.SEARCH, "--count").stdout) == len(expected)
        assert int(index.run("search", "--count").stdout) == len(index.model.newest())

    def test_search_explains_a_wrong_filter_or_order(self, index):
        assert "not_host_name" in index.run("search", "--filter", "open", code=1).stderr
        assert "not_host_name" in index.run("replay", "--filter", "open", code=2).stderr
        assert "--order must be asc" in index.run("search", "--order", "up", code=2).stderr

    def test_search_finds_text_as_people_read_it(self, index):
        for name, term, unique_id in (
            ("notes-escaped-by-python-or-php", "Müllerhuber", "se-1"),
            ("mac-accents-nfd", "Café Zürich", "se-2"),
            ("windows-path-in-notes", "C:\\Audit", "se-3"),
        ):
            index.run("append", Path(FILES, f"search-{name}.ndjson"))
            for text in (term, term.upper(), unicodedata.normalize("NFD", term)):
                found = index.run("search", text, "--json").rows
                assert [row["unique_id"] for row in found] == [unique_id], text

    def test_events_that_fill_the_slice_of_a_node_are_counted(self, index):
        # 160 of them exceed the longest response, and 800 the slices of one search.
        count = max(scaled(800), 160)
        for number in range(count):
            index.append([event(f"long-{number}", notes=["y" * 65_500])])
        assert index.ask({**LONG_EVENTS, "page.size": 1, "count": True})["count"] == count

    def test_long_rows_end_an_answer_and_the_cursor_goes_on(self, index):
        answers = index.pages({**LONG_EVENTS, "page.size": 1000})
        assert sequences(answers) == index.model.search(LONG_EVENTS)
        assert max(len(json.dumps(answer)) for answer in answers) < 10_000_000


@pytest.mark.cluster(flags=SMALL_SEGMENTS, token_flags=USUAL_TOKEN)
class TestServe(Searches):
    @pytest.fixture(scope="class")
    @classmethod
    def index(cls, server):
        # Other events and searches than the cluster gets.
        return Index(server, random.Random(f"serve {SEED}"))
