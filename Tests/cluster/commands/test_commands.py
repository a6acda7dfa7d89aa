"""The command line with several gateways, saved connections, and erasures by what events say."""

import contextlib
import json
import stat
import subprocess

import pytest
from support.cluster import GATEWAY, Cluster
from support.harness import accepts, until
from support.program import daybook
from support.wire import event, json_lines

EVENTS = 3_000


def test_a_silent_gateway_is_passed_over_and_if_all_are_silent_they_are_named(cluster):
    # Neither is started.
    silent = "bc"
    cluster.run("status", "--to", cluster.urls("ba"))
    errors = cluster.run("status", "--to", cluster.urls(silent), code=3).stderr
    for name in silent:
        assert str(cluster.gateway_port(name)) in errors
    assert "is not a URL" in cluster.run("status", "--to", f"{cluster.url},gateway", code=2).stderr


def test_an_append_goes_on_at_the_next_gateway_and_records_each_event_once(cluster):
    cluster.restart("b")
    names = [f"many-{number}" for number in range(EVENTS)]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with cluster.spawn(
        "append", "-", "--to", cluster.urls("ba"), "--json", token=cluster.token, **pipes
    ) as command:
        command.process.stdin.write(json_lines(map(event, names[: EVENTS // 2 + 1])))
        command.process.stdin.flush()
        until(lambda: cluster.replay("newest=1", cluster.token), 60, "some events are recorded")
        cluster.kill("b")
        output, _ = command.process.communicate(json_lines(map(event, names[EVENTS // 2 + 1 :])), timeout=120)
        assert command.wait() == 0, command.said()[-600:]
    assert json.loads(output)
    assert [row["unique_id"] for row in cluster.replay(token=cluster.token)] == names


def test_a_gateway_without_a_cluster_behind_it_is_passed_over(cluster, scratch):
    cluster.append([event("many-7")], cluster.token)
    # Its node never starts.
    lonely = Cluster(scratch / "lonely", nodes=1, gateway_flags=("--request-deadline-ms", "500"))
    files = ("--genesis", lonely.genesis, "--admin-token-file", lonely.admin_token_file)
    daybook("init", "cluster", *files, "--members", f"1={lonely.address(1)}")
    with contextlib.closing(lonely):
        lonely.start(GATEWAY)
        until(lambda: accepts(lonely.port), 60, "the lonely gateway listens")
        cluster.run("search", "many-7", "--to", f"{lonely.url},{cluster.url}")


class TestSavedConnections:
    @pytest.fixture
    def run(self, scratch):
        def run(*words, code=0, **variables):
            home = {"XDG_CONFIG_HOME": str(scratch / "config"), "DAYBOOK_TOKEN": ""}
            return daybook(*words, code=code, environment=home | variables)

        return run

    @pytest.fixture
    def saved(self, scratch):
        return scratch / "config/daybook/connections"

    def test_a_login_stands_for_gateway_and_token_and_only_its_owner_reads_it(self, cluster, run, saved):
        run("login", "here", "--to", cluster.url, "--token-file", cluster.admin_token_file)
        assert stat.S_IMODE(saved.stat().st_mode) == 0o600
        run("status", "--as", "here")
        run("status", DAYBOOK_AS="here")
        listed = run("login").stdout
        assert "here" in listed
        assert cluster.url in listed
        assert cluster.admin_token not in listed

    def test_a_wrong_token_an_unknown_name_and_an_open_file_are_refused(self, cluster, scratch, run, saved):
        (wrong := scratch / "wrong").write_text("dbk_admin_0011223344556677_wrong\n")
        run("login", "bad", "--to", cluster.url, "--token-file", wrong, code=1)
        assert "choose one of here" in run("status", "--as", "bad", code=2).stderr
        saved.chmod(0o644)
        assert "chmod 600" in run("status", "--as", "here", code=4).stderr
        saved.chmod(0o600)
        run("logout", "here")
        assert "daybook login here" in run("status", "--as", "here", code=2).stderr


NAMES = [f"ada-{number}" for number in range(200)]
ERASE = ("erase", "--search", "ada@example.com")


def remaining(cluster):
    """The id of each revision."""
    return [row["unique_id"] for row in cluster.replay("search.term=ada", cluster.token)]


@pytest.fixture(scope="class")
def personal_events(cluster):
    """In some, only the first revision has the person's name. Other events are before them."""
    cluster.append([event(f"many-{number}") for number in range(EVENTS)], cluster.token)
    cluster.append([event(name, notes=["for ada@example.com"]) for name in NAMES], cluster.token)
    cluster.append([event(name, notes=["no name"]) for name in NAMES[:50]], cluster.token)


@pytest.mark.usefixtures("personal_events")
class TestErasureBySearch:
    def test_a_dry_run_names_the_events_that_match_and_changes_nothing(self, cluster):
        assert cluster.run(*ERASE, "--dry-run", "--json").json["unique_ids"] == NAMES
        assert "--at-most 200" in cluster.run(*ERASE, "--dry-run").stdout
        assert "--at-most is missing" in cluster.run(*ERASE, "--reason", "r", code=2).stderr
        assert "nothing was erased" in cluster.run(*ERASE, "--at-most", "199", "--reason", "r", code=1).stderr
        assert len(remaining(cluster)) == 250

    def test_flags_that_seem_to_limit_the_erasure_of_one_event_are_refused(self, cluster):
        for flag, value in (("--attribute", "notes"), ("--at-most", "0")):
            assert flag in cluster.run("erase", NAMES[0], flag, value, "--reason", "r", code=2).stderr
        assert len(remaining(cluster)) == 250

    def test_all_are_erased_but_one_under_a_legal_hold_which_is_named(self, cluster):
        cluster.run("hold", "add", NAMES[7], "--reason", "r")
        done = cluster.run(*ERASE, "--at-most", "200", "--reason", "r", "--wait", "--json", code=1)
        assert (done.json["erased"], done.json["refused"]) == (199, [NAMES[7]])
        assert NAMES[7] in done.stderr
        assert set(remaining(cluster)) == {NAMES[7]}

    def test_the_same_command_goes_on_with_what_is_left(self, cluster):
        cluster.run("hold", "remove", NAMES[7])
        cluster.run(*ERASE, "--at-most", "200", "--reason", "r")
        assert remaining(cluster) == []
