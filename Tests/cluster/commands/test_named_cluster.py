"""Commands act on the cluster that the user named, and destructive ones say which that is."""

import http.server
import threading

import pytest
from support.program import daybook
from support.wire import event


class User:
    """Somebody with a login `prod`, and the token of a second cluster."""

    def __init__(self, directory, prod, copy):
        self.directory, self.prod, self.copy = directory, prod, copy
        (directory / "prod-token").write_text(prod.admin_token)
        (directory / "copy-token").write_text(copy.admin_token)
        self.copy_flags = ("--to", copy.url, "--token-file", "copy-token")
        self.run("login", "prod", "--to", prod.url, "--token-file", "prod-token")

    def run(self, *words, code=0, **variables):
        environment = {"XDG_CONFIG_HOME": str(self.directory), **variables}
        return daybook(*words, code=code, cwd=self.directory, environment=environment)

    def post(self, name):
        for server in (self.prod, self.copy):
            server.append([event(name, application="planox2")])

    def holders(self, name):
        """The servers that have the event."""
        return [
            server
            for server in (self.prod, self.copy)
            if name.encode() in server.ask("GET", "/v1/events").body
        ]

    def reached(self, *flags, **variables):
        """The server that `status` reaches."""
        servers = {server.status()["cluster_id"]: server for server in (self.prod, self.copy)}
        return servers[self.run("status", "--json", *flags, **variables).json["cluster_id"]]


@pytest.fixture(scope="class")
def user(server, start_cluster, scratch):
    copy = start_cluster(serve=True)
    yield User(scratch, server, copy)
    copy.assert_healthy()


class TestPrecedence:
    def test_to_and_token_file_beat_the_login_in_a_variable(self, user):
        user.post("drill-1")
        user.run("erase", "drill-1", "--reason", "drill", *user.copy_flags, DAYBOOK_AS="prod")
        assert user.holders("drill-1") == [user.prod]
        assert user.reached(*user.copy_flags, DAYBOOK_AS="unknown") is user.copy
        assert (
            user.reached("--to", user.copy.url, DAYBOOK_AS="prod", DAYBOOK_TOKEN=user.copy.admin_token)
            is user.copy
        )

    def test_as_with_another_to_is_refused_and_erases_nothing(self, user):
        user.post("drill-2")
        done = user.run("erase", "drill-2", "--reason", "drill", "--as", "prod", *user.copy_flags, code=2)
        assert user.prod.url in done.stderr
        assert user.holders("drill-2") == [user.prod, user.copy]

    def test_as_beats_variables_and_a_login_serves_its_own_gateway_in_to(self, user):
        variables = {"DAYBOOK_TO": user.copy.url, "DAYBOOK_TOKEN_FILE": "copy-token", "DAYBOOK_CA": "none"}
        assert user.reached("--as", "prod", **variables) is user.prod
        assert user.reached("--as", "prod", "--to", user.prod.url + "/") is user.prod
        assert user.reached("--to", user.prod.url, DAYBOOK_AS="prod") is user.prod

    def test_token_file_beats_the_token_of_the_login(self, user):
        user.run("status", "--as", "prod", "--token-file", "copy-token", code=1)

    def test_with_variables_that_disagree_a_read_and_an_erasure_are_refused(self, user):
        user.post("drill-3")
        variables = {"DAYBOOK_AS": "prod", "DAYBOOK_TO": user.copy.url}
        assert "choose with --as or --to" in user.run("search", code=2, **variables).stderr
        user.run("erase", "drill-3", "--reason", "drill", code=2, **variables)
        assert user.holders("drill-3") == [user.prod, user.copy]

    def test_the_advice_of_doctor_names_the_cluster_that_it_looked_at(self, user):
        done = user.run("doctor", "--json", *user.copy_flags, DAYBOOK_AS="prod")
        assert user.copy.url in " ".join(done.json["warnings"])
        assert "--as" not in done.stdout


def test_the_token_of_a_login_goes_to_no_other_address(user):
    seen = []

    class Recorder(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            seen.append(self.headers.get("Authorization", ""))
            self.send_error(404)

        def log_message(self, *_):
            pass

    with http.server.HTTPServer(("127.0.0.1", 0), Recorder) as other:
        threading.Thread(target=other.serve_forever, daemon=True).start()
        try:
            address = f"http://127.0.0.1:{other.server_port}"
            for to in (address, f"{address},{user.prod.url}"):
                assert "no token" in user.run("status", "--to", to, code=2, DAYBOOK_AS="prod").stderr
                user.run("status", "--to", to, "--as", "prod", code=2)
            user.run("status", "--to", address, code=None, DAYBOOK_AS="prod", DAYBOOK_TOKEN="own")
        finally:
            other.shutdown()
    assert set(seen) == {"Bearer own"}


class TestNotices:
    def test_each_destructive_command_names_address_and_log_once_on_standard_error(self, user):
        (user.directory / "rules").write_text("# none\n")
        destructive = [
            "erase drill-4 --reason drill",
            "erase --search drill-2 --at-most 1 --reason drill",
            "compact",
            "hold remove none",
            "token revoke 0123456789abcdef",
            "user update nobody@example.com --first-name A",
            "user delete nobody@example.com",
            "role update planox2/none --name A",
            "role delete planox2/none",
            "application update none --name A",
            "application delete none",
            "alert set rules",
            "sink pause none",
            "sink delete none",
            "subscription delete none",
            "subscription reset none --from 0",
            "compaction stop",
            "sink update none --no-search",
            "sink resume none --from 0",
            "sink dismiss none",
            "monitor delete none",
            f"member add 1 --address {user.prod.address(1)}",
            f"member move 9 --address {user.prod.address(1)}",
            "member promote 9",
            "member remove 9",
            "upgrade finish",
            "settings record_reads=false",
            "sso set --label A",
            "sso delete",
            "mail delete",
        ]
        for name in ("drill-2", "drill-3", "drill-4"):
            user.post(name)
        notice = f"daybook: cluster {user.prod.url}, log {user.prod.ask('GET', '/v1/cluster').header('daybook-log')}"
        for command in destructive:
            done = user.run(*command.split(), code=None, DAYBOOK_AS="prod")
            lines = done.stderr.splitlines()
            assert (lines[:1], lines.count(notice)) == ([notice], 1), command
            assert user.prod.url not in done.stdout, command

    def test_commands_that_only_read_print_no_notice(self, user):
        for command in (
            "status",
            "settings",
            "hold list",
            "erase --search drill* --dry-run --json",
        ):
            assert user.run(*command.split(), DAYBOOK_AS="prod").stderr == "", command
        assert user.run("compact", "--dry-run", DAYBOOK_AS="prod").stderr == (
            "note: a search as of a past moment cannot show the earlier revisions that this removes. "
            "The policy latest:DAYS keeps those that the last DAYS days need\n"
        )
