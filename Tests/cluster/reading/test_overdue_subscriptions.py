"""A subscription that leaves a revision unread for a day is a finding, and no other one is."""

import pytest
from support.cluster import TIMEOUT, USUAL_TOKEN
from support.harness import until
from support.wire import event

KIND = "subscription-overdue"


def found(rows):
    return [row for row in rows if row["finding"] == KIND]


def await_overdue(cluster, *names):
    def subjects():
        return sorted(row["subject"] for row in found(cluster.status()["findings"]))

    wanted = sorted(f"planox2/{name}" for name in names)
    until(lambda: subjects() == wanted, TIMEOUT, f"only {wanted} are overdue", 0.1)


def run(cluster, *words):
    return cluster.run(*words, token=cluster.token)


def post(cluster, name, **fields):
    return cluster.append([event(name, **fields)], token=cluster.token)[0]


@pytest.mark.cluster(fake_clock=True, token_flags=USUAL_TOKEN, gateway_flags=("--loops", "2"))
class TestOverdue:
    def test_only_a_reader_that_has_left_a_selected_revision_for_a_day(self, cluster):
        for name in ("stopped", "reading"):
            run(cluster, "subscription", "create", name)
        run(cluster, "subscription", "create", "idle", "--query", "host:elsewhere")
        run(cluster, "subscription", "create", "recent", "--query", "host:later")
        post(cluster, "first")
        run(cluster, "replay", "--subscription", "reading")
        cluster.advance(0.5)
        post(cluster, "second", host_name="later")
        cluster.advance(0.6)
        run(cluster, "subscription", "create", "new", "--from", "0")
        await_overdue(cluster, "stopped")

    def test_doctor_status_and_the_metrics_have_it_but_no_other_token(self, cluster):
        (finding,) = found(cluster.run("doctor", "--json", code=1).json["findings"])
        assert cluster.replay()[0]["recorded_at"] in finding["problem"]
        assert "daybook subscription delete planox2/stopped" in finding["meaning"]
        assert "planox2/stopped" in cluster.run("status", code=None).stdout
        assert f'daybook_findings{{finding="{KIND}"}} 1' in cluster.ask("GET", "/metrics").body.decode()
        assert b"planox2/stopped" not in cluster.ask("GET", "/v1/cluster", token=cluster.token).body

    def test_the_others_follow_when_their_day_is_over(self, cluster):
        cluster.advance(0.6)
        await_overdue(cluster, "stopped", "reading", "recent")
        cluster.advance(0.6)
        await_overdue(cluster, "stopped", "reading", "recent", "new")

    def test_a_restarted_gateway_finds_them_under_a_new_leader(self, cluster):
        cluster.kill_leader()
        cluster.restart("a")
        await_overdue(cluster, "stopped", "reading", "recent", "new")

    def test_reading_deleting_resetting_and_erasing_end_it(self, cluster):
        run(cluster, "replay", "--subscription", "reading")
        run(cluster, "subscription", "delete", "stopped")
        run(cluster, "subscription", "reset", "new", "--from", "1")
        await_overdue(cluster, "recent")
        cluster.run("erase", "second", "--reason", "request")
        cluster.advance(0.01)
        await_overdue(cluster)

    def test_of_many_the_oldest_ten_are_named(self, cluster):
        names = [f"many-{number:02}" for number in range(12)]
        for name in ("reading", "new"):
            run(cluster, "subscription", "delete", name)
        for name in reversed(names):
            cluster.call("POST", "/v1/subscriptions", {"name": name}, token=cluster.token)
            post(cluster, f"for-{name}")
        cluster.advance(1.1)
        await_overdue(cluster, *names[2:])
        assert "2 more" in found(cluster.status()["findings"])[0]["meaning"]

    def test_one_whose_conditions_cannot_be_parsed_is_overdue(self, cluster):
        for number in range(12):
            cluster.call("DELETE", f"/v1/subscriptions/many-{number:02}", token=cluster.token)
        cluster.run("application", "update", "planox2", "--date-order", "ymd")
        dated = {"name": "dated", "filters": ["since:99-11-02"], "from": 0}
        cluster.call("POST", "/v1/subscriptions", dated, token=cluster.token)
        cluster.run("application", "update", "planox2", "--date-order", "mdy")
        cluster.advance(1.1)
        await_overdue(cluster, "dated")
