"""`may_lack`: reads say when a removal may have changed their result, and are quiet otherwise."""

from datetime import datetime, timedelta

import pytest
from support.dated_backups import undated
from support.expiry import APPLICATION, events, expire, expiring, record
from support.signed_backups import FREQUENT_CHECKPOINTS, back_up, proxy

OTHER = "planoorder"
STOP = {"stop_time": "2026-11-24T03:12:00Z"}
COMPACTED = ["compacted"]
WARNING = "a compaction has removed revisions"


class Store:
    """One application's runs were revised and compacted between two pages. The other's run is untouched."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.early = record(cluster, "other", application=OTHER)[0]["sequence"]
        self.started = record(cluster, "r0", "r1", "r2", notes=["ada@example.com"])[-1]["sequence"]
        self.own, self.other = self.token(APPLICATION), self.token(OTHER)
        self.first_page = self.read("index", page={"size": 2}, sort={"order": "asc"})
        cluster.seal()
        self.stopped = record(cluster, "r1", "r2", **STOP)[-1]["sequence"]
        record(cluster, "r1", notes=["a late start"])
        self.compact("latest")

    def token(self, application):
        permissions = ["events/replay", "events/export", "audit_events_fmp/index", "audit_events_fmp/history"]
        body = {"application": application, "name": application, "reach": "own", "permissions": permissions}
        return self.cluster.call("POST", "/api/v1/tokens/create", body)["data"]["token"]

    def compact(self, policy):
        self.cluster.run("compact", "--policy", policy, "--wait")
        self.cluster.until_settled()

    def read(self, action, token=None, **body):
        return self.cluster.call("POST", f"/api/v1/audit_events_fmp/{action}", body, token=token)["data"]

    def lacks(self, token=None, **body):
        """The member, on which searches and counts have to agree."""
        found = self.read("counts", token, **body).get("may_lack")
        for sort in ("sequence", "start_time"):
            assert self.read("index", token, sort={"by": sort}, **body).get("may_lack") == found
        return found

    def get(self, target, token=None):
        response = self.cluster.ask("GET", target, token=token)
        assert response.status == 200, response.body
        return response

    def header(self, target, token=None):
        return self.get(target, token).header("Daybook-May-Lack")

    def export_lacks(self, query, token=None):
        return self.get(f"/v1/export?format=ndjson&{query}", token).lines[-1]["export"].get("may_lack")


@pytest.fixture(scope="class")
def store(cluster):
    return Store(cluster)


class Steps:
    def test_current_revisions_lack_nothing_after_latest(self, store):
        assert store.lacks() is store.lacks(store.own) is store.export_lacks("revisions=newest") is None
        assert "may_lack" not in store.cluster.run("scripts", "--json").json
        assert store.cluster.run("search").stderr == ""

    def test_a_page_admits_what_was_compacted_since_the_first(self, store):
        rest = store.read("index", page={"after": store.first_page["next"]}, sort={"order": "asc"})
        assert "may_lack" not in store.first_page
        assert (rest["results"], rest["may_lack"]) == ([], COMPACTED)

    def test_a_past_moment_lacks_only_revisions_that_were_current(self, store):
        assert store.lacks(as_of=store.stopped) is store.lacks(as_of=store.early) is None
        assert store.lacks(as_of=store.stopped - 1) == store.lacks(store.own, as_of=store.started) == COMPACTED
        assert store.lacks(as_of=store.started, filters=["unique_id:r0"]) is None
        assert store.lacks(as_of=store.started, filters=["unique_id:r1"]) == COMPACTED

    def test_reads_of_all_revisions_lack_the_compacted_ones(self, store):
        assert store.read("index", revisions="any")["may_lack"] == store.export_lacks("revisions=all") == COMPACTED
        assert store.read("history", unique_id="r2")["may_lack"] == COMPACTED
        assert "may_lack" not in store.read("history", unique_id="r0")
        for target in ("/v1/events", "/v1/events?newest=50", "/v1/events/r2?history=true"):
            assert store.header(target) == "compacted", target
        assert store.header(f"/v1/events?from={store.started + 1}&until={store.stopped + 1}") is None
        assert WARNING in store.cluster.run("replay").stderr

    @pytest.mark.parametrize("removals", ["false", "true"])
    def test_a_replay_of_one_event_lacks_only_its_own_revisions(self, store, removals):
        found = [store.header(f"/v1/events?removals={removals}&unique_id=r{number}") for number in range(3)]
        assert found == [None, "compacted", "compacted"]

    def test_another_application_learns_nothing(self, store):
        assert store.lacks(store.other, as_of=store.started) is store.header("/v1/events", store.other) is None
        assert store.header("/v1/events", store.own) == "compacted"

    @pytest.mark.parametrize("flag", ["--query", "--search"])
    def test_an_erasure_says_what_it_could_not_search(self, store, flag):
        for mode in (("--dry-run",), ("--at-most", "1", "--reason", "request 12")):
            done = store.cluster.run("erase", flag, "grace@example.com", "--json", *mode)
            assert done.json["may_lack"] == COMPACTED
            assert "compacted revisions could not be searched" in done.stderr

    def test_a_past_moment_admits_only_later_erasures_within_reach(self, store):
        store.cluster.run("erase", "r0", "--reason", "request 13")
        after = record(store.cluster, "r3")[0]["sequence"]
        record(store.cluster, "r4")
        for flags in ((), ("--wait",)):
            store.cluster.run("erase", "r0", "--reason", "request 13", *flags)
            assert store.lacks(as_of=store.stopped) == store.lacks(store.own, as_of=store.stopped) == ["erased"]
            assert store.export_lacks(f"revisions=newest&as_of={store.stopped}", store.own) == ["erased"]
            assert store.lacks(store.other, as_of=store.stopped) is None
            assert store.lacks() is store.lacks(as_of=after) is store.lacks(as_of=store.early) is None

    def test_a_removed_period_does_not_look_empty_and_a_later_one_is_quiet(self, store):
        store.cluster.advance(40)
        record(store.cluster, "new")
        week_ago = datetime.fromisoformat(events(store.cluster)[-1]["recorded_at"]) - timedelta(days=7)
        periods = [f"{name}:{week_ago.isoformat()}" for name in ("since", "recorded_since")]
        store.compact("newer-than:30")
        assert store.lacks() == store.lacks(store.other) == COMPACTED
        assert [store.lacks(filters=[period]) for period in periods] == [None, None]
        for words in (("search", "--count"), ("search",), ("report",), ("scripts",)):
            assert WARNING in store.cluster.run(*words).stderr, words
        expire(store.cluster, 30)
        assert store.lacks() == ["expired"]
        assert [store.lacks(filters=[period]) for period in periods] == [None, None]


@pytest.mark.cluster(**expiring())
class TestWithColumns(Steps):
    pass


@pytest.mark.cluster(**expiring(1, "--columns", "off"))
class TestWithScan(Steps):
    pass


@pytest.mark.cluster(**expiring(1, *FREQUENT_CHECKPOINTS))
def test_an_erasure_during_a_backup_leaves_the_compacted_events_proven(cluster):
    for fields in ({}, STOP):
        record(cluster, "r0", "r1", "r2", **fields)
    cluster.run("compact", "--wait")
    back_up(cluster, "signed")
    erase = ("erase", "r1", "--reason", "request 12")
    with proxy(cluster, lambda: cluster.run(*erase, "--wait")) as address:
        cluster.run(*erase)
        cluster.run("backup", undated(cluster.directory / "overtaken"), "--to", address)
    key = (cluster.directory / "signed/log.vkey").read_text().strip()
    verdict = cluster.offline("verify", cluster.directory / "overtaken", "--key", key).stdout
    assert "with a signed record: 2 compacted" in verdict and "no record" not in verdict
