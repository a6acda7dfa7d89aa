"""Drawn changes of users, roles, groups and the provider do what their reports say, at two gateways.

A failure prints the steps. DAYBOOK_TEST_SEED draws others.
"""

import contextlib

import pytest
from support.access_model import APPLICATIONS, PERMISSIONS, User, abilities
from support.access_site import AccessSite
from support.amounts import ROUND
from support.cluster import TIMEOUT
from support.harness import SEED, until
from support.mock_provider import CLIENT_ID, MockProvider
from support.releases import BY_VERSION, program

PEOPLE = [f"{name}@example.test" for name in ("ada", "bob", "cy", "dee", "eve")]
GROUPS = ("it", "staff", "temps")
CLAIMS = ("groups", "teams")
AUDITORS = ("auditor", "cluster-auditor")
LEVELS = {"viewer": "liaison", "editor": "employee", "administrator": "administrator"} | {
    name: name for name in AUDITORS
}


def repeated(flag, values):
    return [word for value in values or ["none"] for word in (flag, value)]


def draw_user(site):
    """Prefers users with an open session."""
    email = site.random.choice([*site.model.users, *site.open_sessions()])
    return email, site.model.users[email]


def draw_level(site):
    application = site.random.choice(APPLICATIONS)
    level = site.random.choice([name for name in LEVELS if f"{application}/{LEVELS[name]}" in site.model.roles])
    return ("--access", level, "--application", application), {f"{application}/{LEVELS[level]}"}


def draw_role(site):
    """Prefers the roles that change."""
    roles = list(site.model.roles)
    return site.random.choices(roles, [4 if role.endswith(("custom", "client")) else 1 for role in roles])[0]


def draw_claims(site):
    return {claim: site.random.sample(GROUPS, site.random.choice((0, 1, 1, 2, 2))) for claim in CLAIMS}


# Users


def create_user(site):
    if email := next((email for email in PEOPLE if email not in site.model.users), None):
        flags, roles = draw_level(site)
        made = site.run("user", "create", email, *flags, "--password-file", site.password_file).json
        site.model.users[email] = User(made["id"], has_password=True, assigned=roles)


def delete_user(site):
    if len(site.model.users) > 1:
        email, _ = draw_user(site)
        site.run("user", "delete", email)
        del site.model.users[email]


def set_level(site):
    suspended = [pair for pair in site.model.users.items() if pair[1].is_suspended]
    email, user = suspended[0] if suspended else draw_user(site)
    flags, user.assigned = draw_level(site)
    site.run("user", "update", email, *flags)
    user.record, user.is_suspended = None, False
    user.set_administrator(False)


def suspend(site):
    email, user = draw_user(site)
    flag = site.random.choice(("--access", "--record"))
    site.run("user", "update", email, flag, "none")
    user.record, user.is_suspended = None, True
    if flag == "--access":
        user.assigned = set()
        user.set_administrator(False)


def set_record(site):
    email, user = draw_user(site)
    record, grants = site.random.choice(("client", "liaison", "employee")), site.random.random() < 0.7
    site.run("user", "update", email, "--record", record, f"--assigned-roles-only={str(not grants).lower()}")
    user.record, user.is_suspended = record if grants else None, False


def assign_roles(site):
    email, user = draw_user(site)
    user.assigned = {draw_role(site) for _ in range(site.random.randint(0, 2))}
    names = [role.replace("/", "/built-in-") if role.endswith(AUDITORS) else role for role in sorted(user.assigned)]
    site.run("user", "update", email, *repeated("--role", names))


def toggle_administrator(site):
    email, user = draw_user(site)
    user.set_administrator(not user.is_administrator)
    site.run("user", "update", email, f"--cluster-administrator={str(user.is_administrator).lower()}")


def set_password(site):
    email, user = draw_user(site)
    site.run("user", "update", email, "--password-file", site.password_file)
    user.has_password, user.issuer, user.mapped = True, None, set()
    site.end_sessions(email)


# Roles


def set_role(site):
    role = f"{site.random.choice(APPLICATIONS)}/{site.random.choice(('custom', 'client'))}"
    permissions = site.random.sample([*PERMISSIONS, "audit_events_fmp/*", "events/*"], site.random.randint(1, 4))
    reach = site.random.choice(("own", "all"))
    action = "update" if role in site.model.roles else "create"
    site.run("role", action, role, *repeated("--permission", permissions), "--reach", reach)
    site.model.roles[role] = abilities(permissions, permissions if reach == "all" else [])


def delete_role(site):
    model = site.model
    in_use = model.mapped_roles(set(GROUPS)).union(*(user.assigned for user in model.users.values()))
    if roles := [role for role in model.roles if role.endswith(("custom", "client")) and role not in in_use]:
        role = site.random.choice(roles)
        site.run("role", "delete", role)
        del model.roles[role]


# The provider


def draw_mapping(site):
    """Keeps some rows, and often gives one role through two groups."""
    rows = [row for row in site.model.mapping if site.random.random() < 0.6]
    while len(set(rows)) < 4:
        role = site.random.choice(rows)[1] if rows and site.random.random() < 0.5 else draw_role(site)
        rows.append((site.random.choice(GROUPS), role))
    site.model.set_mapping(sorted(set(rows)))
    return repeated("--map", ["=".join(row) for row in site.model.mapping])


def set_mapping(site):
    site.run("sso", "set", *draw_mapping(site))


def set_claim(site):
    site.model.claim = CLAIMS[site.model.claim == CLAIMS[0]]
    site.run("sso", "set", "--claim", site.model.claim)
    site.model.end_mapped_roles()


def set_up_provider(site):
    site.model.issuer = site.provider.issuer
    client = ("--issuer", site.provider.issuer, "--client-id", CLIENT_ID, "--claim", site.model.claim)
    site.run("sso", "set", *client, "--redirect-uri", "https://daybook.example.test/console/", *draw_mapping(site))


def move_issuer(site):
    provider = site.provider
    site.model.issuer = provider.issuer = provider.origin + ("/b" if provider.issuer == provider.origin else "")
    flags = ["--carry-links"] if site.random.random() < 0.7 and site.has_reports else []
    site.run("sso", "set", "--issuer", provider.issuer, *flags)
    site.model.end_mapped_roles()


def delete_provider(site):
    site.run("sso", "delete", "--confirm")
    site.model.issuer, site.model.allows_passwords = None, True
    site.model.set_mapping([])


def toggle_passwords(site):
    site.model.allows_passwords ^= True
    site.run("sso", "set", f"--passwords={str(site.model.allows_passwords).lower()}", "--confirm")


def change_groups(site):
    email = site.random.choice(PEOPLE)
    site.claims[email] = draw_claims(site)
    site.regrouped.add(email)
    site.sign_in(email)


def return_to_work(site):
    """Most people without a session try to log in. The others let further changes pile up."""
    for email in PEOPLE:
        user = site.model.users.get(email)
        if email in site.open_sessions() or site.random.random() < 0.4:
            continue
        if user and user.has_password and site.model.admits(email, by_provider=False):
            site.log_in(email)
        if user.issuer if user else email in PEOPLE[2:]:
            site.sign_in(email)


def try_password(site):
    site.log_in(site.random.choice(list(site.model.users)))


# remember_me


def log_in_again(site):
    email, _ = draw_user(site)
    site.log_in(email, site.random.choice((True, True, False, None)))


def set_preference(site):
    email, user = draw_user(site)
    user.is_remembered ^= True
    site.cluster.call("POST", "/api/v1/users/update", {"id": email, "remember_me": user.is_remembered})


def set_own_preference(site):
    """Prefers remembered users. Only a cluster administrator's session may turn it on."""
    sessions = [session for session in site.sessions if not session.has_ended]
    remembered = [session for session in sessions if site.model.users[session.email].is_remembered]
    if sessions:
        session = site.random.choice(remembered or sessions)
        user = site.model.users[session.email]
        for wish in (True, False):
            change = {"id": user.id, "remember_me": wish}
            response = site.cluster.ask("POST", "/api/v1/users/update", change, session.token)
            assert response.status == (403 if wish and not user.is_administrator else 200), response.body
        user.is_remembered = False


REMEMBERING = (*(log_in_again,) * 4, set_preference, set_own_preference)
STEPS = (
    *(create_user, delete_user, suspend, set_record, toggle_administrator, set_password, delete_role),
    *(set_claim, move_issuer, delete_provider),
    *(set_level, assign_roles, toggle_passwords, try_password) * 2,
    *(set_role, set_mapping, change_groups) * 3,
)


def take(site, step):
    before = site.open_sessions()
    step(site)
    site.check(before)


def walk(start_cluster, scratch, seed, rounds, **release):
    """Takes all steps in each round, in a drawn order. Returns how much was checked."""
    with MockProvider(scratch) as provider:
        cluster = start_cluster(nodes=1, gateway_flags=(*provider.flags, "--loops", "1"), **release)
        cluster.offline("target", "create-key", "--genesis", cluster.genesis)
        until(lambda: cluster.call("GET", "/v1/targets")["has_key"], TIMEOUT, "the first gateway reads the key")
        cluster.start("b")
        cluster.until_ready("b")
        with contextlib.closing(AccessSite(cluster, provider, seed, has_reports=not release)) as site:
            site.claims = {email: draw_claims(site) for email in PEOPLE}
            for application in APPLICATIONS if release else ():
                for name in AUDITORS:
                    del site.model.roles[f"{application}/{name}"]
            steps = STEPS if release else STEPS + REMEMBERING
            for step in (set_role, create_user, create_user):
                take(site, step)
            for _ in range(rounds):
                for step in site.random.sample(steps, len(steps)):
                    if not site.model.issuer:
                        take(site, set_up_provider)
                    take(site, return_to_work)
                    take(site, step)
            return site.counts


@pytest.mark.parametrize("number", range(8))
@pytest.mark.one_in(8)
def test_requests_succeed_exactly_where_the_reports_say(start_cluster, scratch, number, pytestconfig):
    rounds = 3 if pytestconfig.getoption("long") else 1
    counts = walk(start_cluster, scratch, SEED * 100_000 + ROUND * 8 + number, rounds)
    print(counts)
    assert all(counts[kind] for kind in ("allowed", "refused", "streams kept", "streams ended"))


@pytest.mark.long_only
def test_the_steps_find_access_that_outlived_its_end_in_0_4_0(start_cluster, scratch):
    with pytest.raises(AssertionError, match="wrong access") as failure:
        walk(start_cluster, scratch, SEED, 5, binary=program(BY_VERSION["0.4.0"]))
    print(failure.value)
