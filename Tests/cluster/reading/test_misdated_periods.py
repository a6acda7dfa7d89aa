"""After a wrong clock, a period or a past moment is right or refused, and no export proves too much."""

import json
import re
from datetime import UTC, datetime
from urllib.parse import quote

import pytest
from support.cluster import FULL_TOKEN
from support.fake_clock import DAY, HOUR
from support.harness import until
from support.releases import BY_VERSION, program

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
            flags=("--checkpoint-every-s", "1"),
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

    def until_refused(self, moment):
        target = f"/v1/events?recorded_since={quote(text(moment))}"
        until(lambda: b"from sequence" in self.server.ask("GET", target).body, TIMEOUT, "the error is known")

    def export(self, *flags, code=0):
        self.tar.unlink(missing_ok=True)
        return self.server.run("export", "--complete", *flags, "--out", self.tar, code=code)

    def verify(self, *flags, code=0):
        key = self.server.ask("GET", "/tlog/vkey").body.decode().strip()
        return self.server.offline("verify", self.tar, "--key", key, "--strict", *flags, code=code).stdout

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
