"""Administrative changes of every kind, for the stories of restores."""

import random
from collections.abc import Callable
from dataclasses import dataclass

from support.cluster import Cluster
from support.wire import sensitive

PASSWORD = "a-good-password"
SECOND_PASSWORD = "another-good-password"


@dataclass
class Kind:
    """How one kind of object is made, changed and removed. Each function gets the object's name."""

    create: Callable[[str], object]
    updates: list[Callable[[str], object]]
    delete: Callable[[str], object]
    # Names for what the object lets somebody do at present.
    access: Callable[[str], set[str]] = lambda _: set()


def token_kind(server: Cluster) -> Kind:
    secrets: dict[str, str] = {}

    def create(name: str) -> None:
        secrets[name] = server.run("token", "create", "--application", "planox2", "--name", name, "--json").json["token"]

    def access(name: str) -> set[str]:
        return {"works"} if server.ask("GET", "/v1/self", token=secrets[name]).status == 200 else set()

    return Kind(create, [], lambda name: server.run("token", "delete", name, code=None), access)


def user_access(server: Cluster, email: str) -> set[str]:
    """The passwords with which the user logs in."""

    def logs_in(password: str) -> bool:
        login = {"email": email, "password": password, "application": "planox2"}
        return bool(sensitive(server.port, "sessions/create", login).json["code"] == 200)

    return set(filter(logs_in, (PASSWORD, SECOND_PASSWORD)))


def role_access(server: Cluster, slug: str) -> set[str]:
    rows = server.run("role", "list", "--json").rows
    return {permission for row in rows if row["slug"] == slug for permission in row["permissions"]}


def kinds(server: Cluster, receiver: str) -> dict[str, Kind]:
    """Requests about an object that a restore has lost are refused, and so change nothing."""

    def run(*words: str, **options: object) -> object:
        return server.run(*words, code=None, **options)

    def api(route: str, **body: object) -> object:
        return server.ask("POST", f"/api/v1/{route}", body)

    def with_target(*words: str) -> Callable[[str], object]:
        def create(name: str) -> object:
            run("target", "create", name, "--kind", "json", input=f"{receiver}/{name}")
            return run(*(word.format(name) for word in words))

        return create

    def without_target(noun: str) -> Callable[[str], object]:
        return lambda name: (run(noun, "delete", name), run("target", "delete", name))

    def user(name: str) -> str:
        return f"{name}@example.com"

    return {
        "token": token_kind(server),
        "user": Kind(
            lambda name: api("users/create", email=user(name), password=PASSWORD, access="planox2/viewer"),
            [
                lambda name: api("users/update", id=user(name), access="planox2/auditor"),
                lambda name: api("users/update", id=user(name), access="none"),
                lambda name: api("users/update", id=user(name), password=SECOND_PASSWORD),
            ],
            lambda name: api("users/delete", id=user(name)),
            lambda name: user_access(server, user(name)),
        ),
        "role": Kind(
            lambda name: run("role", "create", f"planox2/{name}", "--permission", "events/replay"),
            [lambda name: run("role", "update", f"planox2/{name}", "--permission", "events/subscribe")],
            lambda name: run("role", "delete", f"planox2/{name}"),
            lambda name: role_access(server, name),
        ),
        "application": Kind(
            lambda name: run("application", "create", name, "--name", "Shop"),
            [lambda name: run("application", "update", name, "--time-zone", "Asia/Tokyo")],
            lambda name: run("application", "delete", name),
        ),
        "sink": Kind(
            with_target("sink", "create", "{}", "--kind", "json", "--batch"),
            [lambda name: run("sink", "pause", name), lambda name: run("sink", "update", name, "--query", "host:fm1")],
            without_target("sink"),
        ),
        "monitor": Kind(
            with_target("monitor", "create", "{}", "--all-scripts", "--notify", "json:{}"),
            [lambda name: run("monitor", "update", name, "--failures", "2")],
            without_target("monitor"),
        ),
        "subscription": Kind(
            lambda name: run("subscription", "create", name),
            [lambda name: run("subscription", "reset", name, "--from", "0")],
            lambda name: run("subscription", "delete", name),
        ),
        "hold": Kind(lambda name: run("hold", "add", name, "--reason", "audit"), [], lambda name: run("hold", "delete", name)),
        "case": Kind(
            lambda name: run("hold", "add", "--case", name, "--script", name, "--reason", "audit"),
            [],
            lambda name: run("hold", "delete", "--case", name),
        ),
    }


def change_setting(server: Cluster, rng: random.Random) -> None:
    """Changes something that exists once."""
    mail = {"server": "smtp://127.0.0.1:9", "insecure_plain": True, "from": "daybook@example.com"}
    method, target, body = rng.choice(
        [
            ("POST", "/v1/cluster/settings", {"watch_backups": rng.random() < 0.5}),
            ("POST", "/v1/retention", {"policy": "expire:3650", "every_seconds": 86_400, "confirm": True}),
            ("DELETE", "/v1/retention", None),
            ("PUT", "/v1/mail", mail),
            ("DELETE", "/v1/mail", None),
            ("POST", "/api/v1/alerts/update", {"rules": f"from daybook{rng.randrange(9)}@example.com"}),
            ("POST", f"/api/v1/routes/{rng.choice(['withdraw', 'deploy'])}", {"route": "users/client_register"}),
        ]
    )
    server.ask(method, target, body)
