"""Administrators' tokens end with their user's right or their host, and nothing else does."""

from dataclasses import dataclass

import pytest
from support.harness import until
from support.members import add_node, promote
from support.releases import PREVIOUS
from support.serve_hosts import ServeHosts
from support.stores import RecordedStore
from support.wire import sensitive

PASSWORD = "correct horse battery"
# Each is a step of the generated history, which takes them in a drawn order.
STEPS = (
    *["hire"] * 4,
    *["make_token"] * 30,
    *["revoke"] * 5,
    *["demote"] * 4,
    *["promote"] * 2,
    *["delete"] * 3,
    *["replace_host"] * 2,
)


def log_in(cluster, email):
    login = {"email": email, "password": PASSWORD, "application": "planox2"}
    return sensitive(cluster.port, "sessions/create", login).json["data"]["token"]


def add_administrator(cluster, email, by=None):
    """Returns the new user's session."""
    user = {"email": email, "password": PASSWORD, "records": ["employee"], "cluster_administrator": True}
    cluster.call("POST", "/api/v1/users/create", user, token=by)
    return log_in(cluster, email)


def make_token(cluster, maker, **wanted):
    return cluster.call("POST", "/api/v1/tokens/create", wanted or {"kind": "admin"}, token=maker)["data"][
        "token"
    ]


def reset_token(cluster, node):
    path = cluster.directory / f"reset-{node}"
    cluster.offline("token", "reset", "--data", cluster.data(node), "--out", path, "--wait", "60")
    token = path.read_text().strip()
    path.unlink()
    until(lambda: works(cluster, token), 60, "the gateway knows the token")
    return token


def token_id(token):
    return token.split("_")[2]


def works(cluster, token, to="a"):
    return cluster.ask("GET", "/v1/self", token=token, to=to).status == 200


@dataclass(eq=False)
class Token:
    secret: str
    maker: "Token | None" = None
    # The user at the start of its chain, and the node whose own token it is.
    user: str | None = None
    host: int | None = None
    administers: bool = True
    is_live: bool = True

    def descends_from(self, others):
        return self.maker is not None and (self.maker in others or self.maker.descends_from(others))


class History:
    """Takes steps, and keeps the access that docs/guides/permissions.md gives after them."""

    def __init__(self, cluster, rng):
        self.cluster, self.rng = cluster, rng
        self.nodes = [1, 2, 3]
        self.sessions, self.demoted, self.hired = {}, [], 0
        self.tokens = [Token(reset_token(cluster, node), host=node) for node in self.nodes]
        # The founder's token would always be a way in.
        self.call("tokens/revoke", id=token_id(cluster.admin_token))

    def live(self):
        return [token for token in self.tokens if token.is_live and token.administers]

    def author(self, without=()):
        """Somebody who administers; also the credential of the cluster's helpers."""
        choices = [token.secret for token in self.live() if token not in without] + list(
            self.sessions.values()
        )
        self.cluster.admin_token = self.rng.choice(choices)
        return self.cluster.admin_token

    def call(self, route, **body):
        return self.cluster.call("POST", f"/api/v1/{route}", body, token=self.author())["data"]

    def end(self, tokens):
        for token in tokens:
            token.is_live = False

    def hire(self):
        self.hired += 1
        email = f"user{self.hired}@example.com"
        self.sessions[email] = add_administrator(self.cluster, email, self.author())
        self.tokens.append(Token(make_token(self.cluster, self.sessions[email]), user=email))

    def make_token(self):
        maker = self.rng.choice(self.live())
        administers = self.rng.random() < 0.7
        secret = make_token(self.cluster, maker.secret, **({} if administers else {"application": "planox2"}))
        self.tokens.append(Token(secret, maker, maker.user, administers=administers))

    def revoke(self):
        if made := [token for token in self.live() if token.host is None]:
            token = self.rng.choice(made)
            self.cluster.run("token", "revoke", token_id(token.secret), token=self.author([token]))
            self.end([token])

    def take_right(self, route, **change):
        if not self.sessions:
            self.hire()
        email = self.rng.choice(sorted(self.sessions))
        del self.sessions[email]
        ending = [token for token in self.live() if token.user == email]
        body = {"id": email, **change}
        report = self.cluster.call("POST", f"/api/v1/{route}", body, token=self.author(ending))["data"]
        self.end(ending)
        self.check()
        (row,) = report["access_changes"]["users"]
        assert sorted(row.get("ended_tokens", [])) == sorted(token_id(token.secret) for token in ending)
        return email

    def demote(self):
        changes = ({"cluster_administrator": False}, {"access": "planox2/administrator"}, {"access": "none"})
        self.demoted.append(self.take_right("users/update", **self.rng.choice(changes)))

    def delete(self):
        self.take_right("users/delete")

    def promote(self):
        if self.demoted:
            email = self.demoted.pop()
            self.call("users/update", id=email, cluster_administrator=True, records=["employee"])
            self.sessions[email] = log_in(self.cluster, email)

    def replace_host(self):
        cluster, old, new = self.cluster, self.rng.choice(self.nodes), max(self.nodes) + 1
        own = [token for token in self.tokens if token.host == old]
        self.author(own)
        add_node(cluster, new)
        promote(cluster, new)
        self.tokens.append(Token(reset_token(cluster, new), host=new))
        said = cluster.run("member", "delete", str(old)).stdout
        cluster.kill(old)
        self.nodes = [node for node in self.nodes if node != old] + [new]
        self.end(own)
        self.check()
        named = [token for token in self.tokens if token_id(token.secret) in said]
        assert named == own + [token for token in self.tokens if token.is_live and token.descends_from(own)]

    def check(self):
        found = [works(self.cluster, token.secret) for token in self.tokens]
        assert found == [token.is_live for token in self.tokens]


def test_a_generated_history_ends_with_the_access_that_the_rules_give(cluster, rng):
    history = History(cluster, rng)
    for step in rng.sample(STEPS, len(STEPS)):
        getattr(history, step)()
        history.check()
    history.author()
    cluster.founders = history.nodes
    cluster.seal()
    cluster.start_all()
    history.check()

    # Whatever is taken away now, the last way in stays.
    history.hire()
    last = history.tokens[-1]
    cluster.admin_token = last.secret
    for email in [email for email in history.sessions if email != last.user]:
        cluster.run("user", "delete", email)
    for token in history.live():
        if token.user is None:
            cluster.run("token", "revoke", token_id(token.secret))
    for change in (("delete",), ("update", "--access", "viewer", "--confirm")):
        cluster.run("user", change[0], last.user, *change[1:], code=1)
    assert works(cluster, make_token(cluster, last.secret))


def test_the_tokens_of_an_applications_administrator_stay_and_never_administer(server):
    user = {"email": "ada@example.com", "password": PASSWORD, "access": "planox2/administrator"}
    server.call("POST", "/api/v1/users/create", user)
    session = log_in(server, user["email"])
    for permissions in (["*"], ["audit_events_fmp/erase"]):
        wanted = {"kind": "admin", "permissions": permissions}
        assert server.ask("POST", "/api/v1/tokens/create", wanted, session).status == 403
    token = make_token(server, session, application="planox2", permissions=["*"])
    assert token_id(token) in server.run("user", "delete", user["email"]).stdout
    assert works(server, token)
    server.run("erase", "run-1", "--reason", "none", token=token, code=1)


def test_the_command_and_the_record_name_the_tokens_that_end(server):
    token = make_token(server, add_administrator(server, "eve@example.com"))
    assert token_id(token) in server.run("user", "update", "eve@example.com", "--access", "viewer").stderr
    records = server.run("replay", "--resource", "administration", "--unique-id", "users/update").rows
    assert records[-1]["details"]["ended_tokens"] == [token_id(token)]


def test_finishing_the_upgrade_ends_the_tokens_that_its_status_names(scratch):
    with RecordedStore(scratch, PREVIOUS.recording) as store:
        gone, kept = (
            make_token(store, add_administrator(store, f"{name}@example.com")) for name in ("eve", "ada")
        )
        sender = make_token(store, gone, application="planox2")
        assert token_id(gone) in store.run("user", "delete", "eve@example.com").stdout
        said = store.run("upgrade", "status").stdout
        assert [token_id(token) in said for token in (gone, kept, sender)] == [True, False, False]
        assert "planox2/client" in said
        assert "would end this" in store.run("upgrade", "finish", token=gone, code=1).stderr
        said = store.run("upgrade", "finish").stdout
        assert token_id(gone) in said and "planox2/client" in said
        for _ in ("finished", "restarted"):
            assert [works(store, token) for token in (gone, kept, sender)] == [False, True, True]
            rights = store.call("GET", "/v1/permissions?who=planox2/client&route=audit_events_fmp/read")
            assert rights["operations"][0]["reach"] == "self"
            store.seal()
            store.restart()
        assert "Finishing" not in store.run("upgrade", "status").stdout


@pytest.fixture
def hosts(scratch):
    with ServeHosts(scratch / "hosts") as cluster:
        yield cluster


def test_the_founders_host_is_not_removed_while_its_token_is_the_only_way_in(hosts):
    hosts.grow(2, 3)
    assert "token create" in hosts.run("member", "delete", "1", to="b", code=1).stderr
    spare = hosts.run("token", "create", "--kind", "admin", to="b").stdout.strip()
    assert token_id(spare) in hosts.run("member", "delete", "1", to="b").stdout
    found = [works(hosts, token, "b") for token in (hosts.admin_token, spare, hosts.token)]
    assert found == [False, True, True]


def test_tokens_that_a_restore_kept_outlast_the_new_clusters_hosts(hosts):
    kept = [hosts.admin_token, reset_token(hosts, 1)]
    hosts.stop(1)
    hosts.offline("restore", hosts.data(), "--data", hosts.data(), "--replace", "--keep-tokens", "--members", f"1={hosts.address(1)}")
    hosts.start_all()
    hosts.cluster_id = hosts.status()["cluster_id"]
    own = [hosts.admin_token_file.read_text().strip(), reset_token(hosts, 1)]
    hosts.grow(2, 3)
    hosts.run("member", "delete", "1", to="b")
    assert [works(hosts, token, "b") for token in kept + own] == [True, True, False, False]
