"""After a wrong clock, a period or a past moment is right or refused, and no export proves too much."""

import json
import re
import uuid
from datetime import UTC, datetime
from urllib.parse import quote

import pytest
from support.cluster import FULL_TOKEN, SMALL_SEGMENTS
from support.fake_clock import DAY, HOUR
from support.harness import until
from support.releases import BY_VERSION, program
from support.tar_exports import both_verdicts
from support.wire import event

YEAR = 365 * DAY
TIMEOUT = 60
REFUSAL = "a wrong clock"


class Story:
    """A server with a wrong clock, and the true times at which its events arrived."""

    def __init__(self, start_cluster, binary=None):
        self.server = start_cluster(
            serve=True,
            fake_clock=True,
            token_flags=FULL_TOKEN,
            flags=("--checkpoint-every-s", "1", *SMALL_SEGMENTS),
            binaries={1: binary, "cli": binary} if binary else {},
        )
        self.error = 0
        self.arrivals = {}
        self.tar = self.server.directory / "export.tar"

    def now(self):
        return self.server.clock.now() - self.error

    def post(self, name):
        """Returns a moment soon after the post."""
        assert self.server.post(name).status == 200
        self.arrivals[name] = self.now()
        self.server.clock.move(HOUR)
        moment = self.now()
        self.server.clock.move(HOUR)
        return moment

    def seal(self):
        """Fills more segments than a server keeps in memory."""
        for _ in range(8):
            rows = [event(f"filler-{uuid.uuid4().hex}", notes=[{"text": "x" * 4000}]) for _ in range(40)]
            self.server.append(rows, self.server.token)

    def set_error(self, error):
        self.server.stop()
        self.server.clock.move(error - self.error)
        self.error = error
        self.server.start_all()

    def go_wrong(self, error):
        """Returns moments before, during and after the error."""
        early = self.post("early")
        self.post("before")
        self.set_error(error)
        during = self.post("during")
        assert self.server.post("last").status == 200
        self.arrivals["last"] = self.now()
        self.set_error(0)
        return early, during, self.post("after")

    def catch_up(self):
        self.server.clock.move(YEAR + DAY)
        self.post("caught-up")
        return self.post("later")

    def upgrade(self):
        self.server.binaries.clear()
        self.server.restart()
        self.server.run("upgrade", "finish")

    def before(self, moment):
        return {name for name, time in self.arrivals.items() if time < moment}

    def selections(self, moment):
        """For each way to select by this moment, whether it is refused. The others have to be right."""
        time, earlier = text(moment), self.before(moment)
        later = self.arrivals.keys() - earlier
        commands = (
            (earlier, "search", "--as-of", time, "--json"),
            (earlier, "search", "--filter", f"recorded_until:{time}", "--json"),
            (later, "search", "--query", f"recorded:>={time}", "--json"),
            (earlier, "export", "--format", "ndjson", "--as-of", time),
            (earlier, "export", "--format", "ndjson", "--recorded-until", time),
            (later, "replay", "--recorded-since", time),
            (later, "replay", "--from", time),
        )
        refused = set()
        for expected, *words in commands:
            done = self.server.run(*words, code=None)
            refused.add(done.returncode != 0)
            if done.returncode:
                assert REFUSAL in done.stderr and "by sequence" in " ".join(done.stderr.split()), words
            else:
                assert names(done.stdout) == expected, words
        volume = self.server.ask("GET", f"/v1/volume?buckets=1&recorded_since={quote(time)}")
        return refused | {volume.status == 400}

    def refusal(self, moment):
        answer = self.server.ask("GET", f"/v1/events?newest=1&recorded_since={quote(text(moment))}")
        return answer.body.decode() if answer.status == 400 else None

    def until_refused(self, moment):
        target = f"/v1/events?recorded_since={quote(text(moment))}"
        until(lambda: b"from sequence" in self.server.ask("GET", target).body, TIMEOUT, "the error is known")

    def export(self, *flags, code=0):
        self.tar.unlink(missing_ok=True)
        return self.server.run("export", "--complete", *flags, "--out", self.tar, code=code)

    def verify(self, *flags, code=0):
        key = self.server.ask("GET", "/tlog/vkey").body.decode().strip()
        own, second = both_verdicts(self.tar, key, "--strict", *flags, code=code)
        assert own.stdout == second.stdout
        return own.stdout

    def check(self, early, doubtful):
        self.until_refused(doubtful[0])
        assert self.selections(early) == {False}
        self.export("--recorded-until", text(early))
        assert "none is missing" in self.verify("--recorded-until", text(early))
        for moment in doubtful:
            assert self.selections(moment) == {True}
            assert REFUSAL in self.export("--recorded-until", text(moment), code=1).stderr
        for words in (
            ("search", "--as-of", "now", "--json"),
            ("replay", "--recorded-since", text(early - DAY), "--recorded-until", "now"),
        ):
            assert names(self.server.run(*words).stdout) == self.arrivals.keys()
        # Sequences select all the same, but the file must not pass for a period that it lacks.
        sequences = {row["unique_id"]: row["sequence"] for row in self.server.replay()}
        self.export("--until", str(sequences["during"] + 1))
        assert "a wrong clock" in self.verify()
        assert "does not cover" in self.verify("--recorded-until", text(doubtful[0]), code=1)


def text(moment):
    return datetime.fromtimestamp(moment, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def names(output):
    return set(re.findall(r'"unique_id": ?"([^"]+)"', output))


def test_a_clock_that_was_ahead(start_cluster):
    story = Story(start_cluster)
    early, during, after = story.go_wrong(YEAR)
    story.check(early, [during, after])
    story.export("--recorded-since", text(early), "--recorded-until", "now")
    story.verify("--recorded-since", text(early))
    for target, body in (
        ("/v1/subscriptions", {"name": "reader", "from": text(after)}),
        ("/v1/subscriptions", {"name": "reader", "filters": [f"recorded_since:{text(after)}"]}),
        ("/v1/case-holds", {"name": "case", "reason": "a lawsuit", "recorded_until": text(after)}),
    ):
        assert REFUSAL in json.dumps(story.server.ask("POST", target, body).json)
    assert story.server.replay("from=now") == []
    later = story.catch_up()
    story.server.restart()
    story.check(early, [during, after])
    assert story.selections(later) == {False}


def test_a_clock_that_was_behind(start_cluster):
    story = Story(start_cluster)
    story.server.clock.move(DAY + HOUR)
    early, during, after = story.go_wrong(-30 * DAY)
    story.check(early, [during])
    assert story.selections(after) == {False}


def test_a_store_that_was_founded_ahead(start_cluster):
    story = Story(start_cluster)
    story.error = YEAR
    moments = []
    for day in range(3):
        moments.append(story.post(f"day-{day}"))
        story.server.clock.move(DAY)
    story.set_error(0)
    story.until_refused(moments[0])
    for moment in moments:
        assert "from sequence 0" in story.refusal(moment)
        assert REFUSAL in story.export("--recorded-until", text(moment), code=1).stderr


def test_idle_nights_do_not_hide_where_the_clock_went_ahead(start_cluster):
    story = Story(start_cluster)
    story.server.clock.move(DAY)
    story.post("before")
    story.set_error(2 * HOUR)
    moments = []
    for day in range(3):
        moments.append(story.post(f"day-{day}"))
        story.server.clock.move(DAY)
    assert story.server.post("last").status == 200
    story.set_error(0)
    story.until_refused(moments[-1])
    assert all(map(story.refusal, moments))


@pytest.mark.parametrize("behind", [90, 30 * DAY])
def test_the_span_of_a_sealed_segment_is_no_jump(start_cluster, behind):
    story = Story(start_cluster)
    moments = []
    for number in range(8):
        moments.append(story.post(f"old-{number}"))
        story.server.clock.move(10 * DAY)
    story.seal()
    story.set_error(-behind)
    story.until_refused(story.now() + DAY)
    story.server.clock.move(HOUR)
    story.set_error(0)
    later = story.post("later")
    until(lambda: not story.refusal(later), TIMEOUT, "the error has ended")
    assert not any(map(story.refusal, moments))


def test_a_jump_within_a_sealed_segment_is_found(start_cluster):
    story = Story(start_cluster)
    early = story.post("early")
    story.post("before")
    story.set_error(YEAR)
    during = story.post("during")
    story.seal()
    story.set_error(0)
    story.until_refused(during)
    assert story.refusal(early) is None


@pytest.mark.parametrize("has_caught_up", [False, True])
def test_a_clock_that_was_ahead_under_the_last_release(start_cluster, has_caught_up):
    story = Story(start_cluster, program(BY_VERSION["0.7.0"]))
    early, during, after = story.go_wrong(YEAR)
    story.export("--recorded-until", text(after))
    if has_caught_up:
        story.catch_up()
    story.upgrade()
    assert "the end is not proven" in story.verify(code=1)
    story.check(early, [during, after])
