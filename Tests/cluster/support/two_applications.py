"""Users, sessions and tokens for tests of the applications shop and payroll."""

from datetime import UTC, datetime
from typing import Any

from support.cluster import Cluster
from support.wire import event, sensitive

PASSWORD = "a long enough password"


def api(server: Cluster, route: str, token: str | None = None, **body: object) -> Any:
    """The `data` of a compatible request that must succeed."""
    return server.call("POST", f"/api/v1/{route}", body, token=token)["data"]


def create_applications(server: Cluster) -> None:
    """Without the roles of records, so that a user has only the roles that are given."""
    for slug in ("shop", "payroll"):
        api(server, "applications/create", slug=slug, roles=["administrator", "application"])


def create_token(server: Cluster, application: str, **more: Any) -> str:
    return str(api(server, "tokens/create", application=application, **more)["token"])


def create_user(server: Cluster, name: str, *roles: str, **more: Any) -> str:
    user = {"email": f"{name}@example.com", "password": PASSWORD, "records": ["employee"], "roles": roles}
    return str(api(server, "users/create", **user | more)["id"])


def log_in(server: Cluster, name: str, application: str) -> str:
    login = {"email": f"{name}@example.com", "password": PASSWORD, "application": application}
    return str(sensitive(server.port, "sessions/create", login).json["data"]["token"])


def new_session(server: Cluster, name: str, *roles: str) -> str:
    """Of a new user, in the application of the first role."""
    create_user(server, name, *roles)
    return log_in(server, name, roles[0].partition("/")[0])


def ended_run(unique_id: str, application: str, script: str, outcome: str = "failed", **more: Any) -> Any:
    """A run that has just stopped, for an administrator's post."""
    now = datetime.now(UTC).isoformat()
    members = {"script_name": script, "start_time": now, "stop_time": now, "notes": [{"outcome": outcome}]}
    return event(unique_id, application=application, **members | more)
