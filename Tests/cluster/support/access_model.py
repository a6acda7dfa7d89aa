"""The rules of docs/guides/permissions.md and sign-in.md, written without the program's calculation."""

from dataclasses import dataclass, field

APPLICATIONS = ("planox2", "planoorder")
READ, SEARCH, CREATE = (f"audit_events_fmp/{action}" for action in ("read", "index", "create"))
REPLAY, LIST_TOKENS = "events/replay", "tokens/index"
PERMISSIONS = (READ, SEARCH, CREATE, REPLAY, LIST_TOKENS)
ADMINISTER = "administer the cluster"
FIRST_ROLES = {
    # It reads only the user's own events, and the tested ones are a token's.
    "client": [CREATE],
    "liaison": [READ, SEARCH],
    "employee": [READ, SEARCH, CREATE, REPLAY],
    "administrator": ["*"],
    "auditor": [READ, SEARCH, REPLAY],
    "cluster-auditor": [READ, SEARCH, REPLAY],
}


def everywhere(permission: str) -> str:
    return f"{permission} in all applications"


def abilities(permissions: list[str], reaching_all: list[str]) -> set[str]:
    """The tested abilities that these permissions give."""

    def covered(held: list[str]) -> set[str]:
        return {name for name in PERMISSIONS if {name, "*", name.split("/")[0] + "/*"} & set(held)}

    return covered(permissions) | set(map(everywhere, covered(reaching_all) & {READ, REPLAY}))


@dataclass
class User:
    id: str
    has_password: bool
    is_suspended: bool = False
    is_administrator: bool = False
    is_remembered: bool = False
    # The record that gives its role in every application.
    record: str | None = None
    assigned: set[str] = field(default_factory=set)
    mapped: set[str] = field(default_factory=set)
    # The issuer and the mapped groups of the last sign-in.
    issuer: str | None = None
    groups: set[str] = field(default_factory=set)

    def set_administrator(self, is_administrator: bool) -> None:
        self.is_administrator = is_administrator
        self.has_password &= is_administrator or not self.issuer


class AccessModel:
    def __init__(self) -> None:
        self.users: dict[str, User] = {}
        self.roles = {
            f"{application}/{slug}": abilities(permissions, permissions if slug == "cluster-auditor" else [])
            for application in APPLICATIONS
            for slug, permissions in FIRST_ROLES.items()
        }
        self.issuer: str | None = None
        self.claim = "groups"
        self.mapping: list[tuple[str, str]] = []
        self.allows_passwords = True

    def mapped_roles(self, groups: set[str]) -> set[str]:
        return {role for group, role in self.mapping if group in groups}

    def set_mapping(self, mapping: list[tuple[str, str]]) -> None:
        self.mapping = mapping
        for user in self.users.values():
            user.mapped &= self.mapped_roles(user.groups)

    def end_mapped_roles(self) -> None:
        for user in self.users.values():
            user.mapped = set()

    def rights(self, email: str, application: str) -> set[str]:
        user = self.users.get(email)
        if not user or user.is_suspended:
            return set()
        if user.is_administrator:
            return abilities(["*"], ["*"]) | {ADMINISTER}
        held = user.assigned | user.mapped | {f"{application}/{user.record}"}
        return {name for role in held if role.startswith(application) for name in self.roles.get(role, ())}

    def admits(self, email: str, by_provider: bool) -> bool:
        """Whether a session that began this way goes on."""
        user = self.users.get(email)
        if not user or user.is_suspended:
            return False
        if by_provider:
            return bool(user.mapped)
        has_role = bool(user.record or user.assigned)
        return user.has_password and (user.is_administrator or (self.allows_passwords and has_role))
