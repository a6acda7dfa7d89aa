"""Docker Compose runs the guide's commands on the shipped file. No acknowledged event is lost on the way."""

import time

from support.containers import block, curl, eventually
from support.guides import replaced


def addresses(compose):
    template = "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}"
    return set(
        compose.run(f"docker inspect --format '{template}' $(docker compose ps --quiet)").stdout.split()
    )


def revisions(compose):
    rows = compose.daybook("db1", "replay --from 0").rows
    return [row["revision"] for row in rows if row["unique_id"] == "import-17"]


class TestCompose:
    def test_nothing_starts_without_a_secret(self, compose):
        done = compose.run("docker compose up --detach", code=None)
        assert done.returncode != 0 and "DAYBOOK_CLUSTER_SECRET" in done.stderr

    def test_three_hosts_form_one_cluster(self, compose, record_property):
        secret, up, status = block("umask").splitlines()
        compose.run(secret)
        start = time.monotonic()
        compose.run(up)
        record_property("seconds_to_three_voters", round(time.monotonic() - start, 1))
        eventually(lambda: compose.run(status, code=None).returncode == 0, "the cluster takes events")
        compose.until_whole()
        assert len({compose.status(host)["cluster_id"] for host in compose.names}) == 1

    def test_the_first_token_posts_an_event(self, compose):
        compose.run(block("curl"))
        compose.until_acknowledged(curl())

    def test_plain_http_is_refused_at_the_published_port(self, compose):
        said = compose.run(replaced(curl(), {"--cacert ca.pem https:": "http:"})).stdout
        assert "HTTPS" in said and "action-successful" not in said

    def test_posts_go_on_when_the_leader_is_killed(self, compose):
        with compose.clients() as clients:
            number = eventually(lambda: compose.status("db1").get("leader"), "a node leads")
            (leader,) = (host for host, node in compose.until_whole().items() if node == number)
            compose.run(f"docker compose kill {leader}")
            clients.until_more(10)
            compose.run(f"docker compose start {leader}")
            compose.until_whole()
        compose.assert_nothing_lost()

    def test_replay_shows_two_revisions_and_compaction_leaves_one(self, compose):
        compose.until_acknowledged(
            replaced(curl(), {'"start_time"': '"stop_time": "2026-11-02T06:01:00Z", "start_time"'})
        )
        assert revisions(compose) == [1, 2]
        assert "import-17" in compose.run(block("compact --wait")).stdout
        eventually(lambda: revisions(compose) == [2], "only the newest revision is left")

    def test_the_lost_volume_of_the_first_host_is_replaced(self, compose):
        before = compose.until_whole()
        with compose.clients():
            compose.empty("db1")
            after = compose.until_whole()
        assert after["db1"] not in before.values()
        assert after == before | {"db1": after["db1"]}
        compose.assert_nothing_lost()

    def test_all_containers_return_at_new_addresses(self, compose):
        before = addresses(compose)
        with compose.clients():
            compose.run("docker compose down")
            override = "networks: {default: {ipam: {config: [{subnet: 10.79.0.0/24}]}}}\n"
            (compose.folder / "compose.override.yaml").write_text(override)
            compose.run("docker compose up --detach --wait")
        assert len(before) == 3 and not before & addresses(compose)
        compose.until_whole()
        compose.assert_nothing_lost()

    def test_no_log_shows_the_secret(self, compose):
        secret = (compose.folder / ".env").read_text().strip().partition("=")[2]
        assert len(secret) == 64 and secret not in compose.run("docker compose logs").output
