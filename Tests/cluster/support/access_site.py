"""Open sessions and streams at two gateways, compared with the commands' reports and with the model."""

import collections
import contextlib
import functools
import json
import random
from dataclasses import dataclass, field
from typing import Any

from support.access_model import (
    ADMINISTER,
    APPLICATIONS,
    CREATE,
    LIST_TOKENS,
    READ,
    REPLAY,
    SEARCH,
    AccessModel,
    User,
    abilities,
    everywhere,
)
from support.cluster import TIMEOUT, Cluster
from support.harness import until
from support.mock_provider import CLIENT_SECRET, MockProvider, sign_in
from support.wire import Closed, Connection, bearer, event, request_bytes, sensitive

GATEWAYS = "ab"
PASSWORD = "a-long-password"
OTHER = dict(zip(APPLICATIONS, reversed(APPLICATIONS), strict=True))
STREAMING = {REPLAY, everywhere(REPLAY)}
OPEN_LOGINS = ("password", "provider", "provider_if_mapped", "provider_if_carried")


@dataclass
class Session:
    email: str
    by_provider: bool
    application: str
    token: str = field(repr=False)
    has_ended: bool = False
    # Whether it has no limits while its user is remembered.
    may_last: bool = False
    streams: dict[str, Connection] = field(default_factory=dict, repr=False)
    # The abilities to replay with which the streams were opened.
    stream_rights: set[str] = field(default_factory=set)


class AccessSite:
    """Without `has_reports`, only the model judges: releases up to 0.4.0 report nothing."""

    def __init__(self, cluster: Cluster, provider: MockProvider, seed: int, has_reports: bool) -> None:
        self.cluster, self.provider, self.has_reports = cluster, provider, has_reports
        self.random = random.Random(seed)
        self.model = AccessModel()
        self.sessions: list[Session] = []
        # Each person's groups at the provider, by claim.
        self.claims: dict[str, dict[str, list[str]]] = {}
        # People whose groups have changed since Daybook last stored them.
        self.regrouped: set[str] = set()
        # The last reports' statements: abilities by address and application, and logins by address.
        self.reported: dict[tuple[str, str], set[str]] = collections.defaultdict(set)
        self.logins: dict[str, str] = {}
        self.report: Any = None
        self.counts: collections.Counter[str] = collections.Counter()
        self.password_file = cluster.directory / "password"
        self.password_file.write_text(PASSWORD)
        cluster.append(event(slug, application=slug) for slug in APPLICATIONS)

    def close(self) -> None:
        for session in self.sessions:
            for stream in session.streams.values():
                stream.close()

    def run(self, *words: str) -> Any:
        print("daybook", *words)
        flags = ["--json"] if self.has_reports or words[1] != "delete" else []
        done = self.cluster.run(*words, *flags, input=CLIENT_SECRET, to=self.random.choice(GATEWAYS))
        self.report = done.json["access_changes"] if self.has_reports else None
        return done

    # Logins

    def log_in(self, email: str, remember_me: bool | None = None) -> None:
        application = self.random.choice([slug for slug in APPLICATIONS if self.model.rights(email, slug)] or ["*"])
        login: dict[str, object] = {"email": email, "password": PASSWORD, "application": application}
        if remember_me is not None:
            login["remember_me"] = remember_me
        response = sensitive(self.cluster.gateway_port(self.random.choice(GATEWAYS)), "sessions/create", login)
        print(email, f"logs in, remember_me {remember_me}:", response.json["status"])
        assert response.status != 429
        assert (response.status == 200) == self.model.admits(email, by_provider=False), response.body
        if email in self.logins:
            assert (response.status == 200) == (self.logins[email] == "password"), self.logins
        if response.status == 200:
            user, token = self.model.users[email], response.json["data"]["token"]
            if remember_me and not user.is_remembered:
                user.is_remembered = True
                for session in self.sessions:
                    session.may_last &= session.email != email
            may_last = remember_me is not False
            self.sessions.append(Session(email, False, self.application_of(token), token, may_last=may_last))

    def sign_in(self, email: str) -> None:
        model, user = self.model, self.model.users.get(email)
        groups = set(self.claims[email][model.claim]) & {group for group, _ in model.mapping}
        roles = model.mapped_roles(groups)
        self.provider.person = {"sub": email, "email": email, "email_verified": True} | self.claims[email]
        links = bool(user and user.has_password and user.issuer != model.issuer)
        response = sign_in(self.cluster, self.provider, application=None, password=PASSWORD if links else None)
        print(email, "signs in with", sorted(groups), response.json["status"])
        is_admitted, login = response.status == 200, self.logins.get(email)
        is_known = not user or links or user.issuer == model.issuer or login == "provider_if_carried"
        assert is_admitted == bool(roles and is_known and not (user and user.is_suspended)), response.body
        if user and login and login != "password" and not links:
            is_promised = login == "provider" and email not in self.regrouped
            assert is_admitted == (is_promised or (login in OPEN_LOGINS and bool(roles))), login
        if is_admitted:
            data = response.json["data"]
            user = model.users.setdefault(email, User(data["user_id"], has_password=False))
            assert user.id == data["user_id"]
            if links:
                self.end_sessions(email)
            user.issuer, user.groups, user.mapped = model.issuer, groups, roles
            user.has_password &= user.is_administrator
            self.logins[email] = "password" if user.has_password else "provider"
            self.sessions.append(Session(email, True, self.application_of(data["token"]), data["token"]))
        elif user and user.issuer == model.issuer:
            # A refused sign-in also replaces the mapped roles.
            user.groups, user.mapped = groups, roles
            if login == "provider" and not roles:
                self.logins[email] = "provider_if_mapped"
        if user and user.issuer == model.issuer:
            self.regrouped.discard(email)
        # A sign-in has no report.
        self.reported |= {(email, slug): model.rights(email, slug) for slug in APPLICATIONS}

    def application_of(self, token: str) -> str:
        self.until_known(token)
        return str(self.cluster.call("GET", "/v1/self", token=token)["application"])

    def end_sessions(self, email: str) -> None:
        for session in self.sessions:
            session.has_ended |= session.email == email

    def open_sessions(self) -> collections.Counter[str]:
        return collections.Counter(session.email for session in self.sessions if not session.has_ended)

    # Checks

    def until_known(self, token: str) -> None:
        def is_known(gateway: str) -> bool:
            return bool(self.cluster.ask("GET", "/v1/self", token=token, to=gateway).status == 200)

        until(lambda: all(map(is_known, GATEWAYS)), TIMEOUT, "both gateways know the token", 0.01)

    def check(self, sessions_before: collections.Counter[str]) -> None:
        """A gateway that knows a token made after the step must know the step, so nothing is tried twice."""
        self.counts["steps"] += 1
        self.until_known(self.cluster.call("POST", "/api/v1/tokens/create", {"kind": "admin"})["data"]["token"])
        for session in self.sessions:
            session.has_ended |= not self.model.admits(session.email, session.by_provider)
        newest = {(one.email, one.by_provider): one for one in self.sessions if not one.has_ended}
        for session in self.sessions:
            path = f"/v1/events/{session.application}" if session.has_ended else "/v1/self"
            for gateway in GATEWAYS:
                response = self.cluster.ask("GET", path, token=session.token, to=gateway)
                assert response.status == (401 if session.has_ended else 200), f"wrong access: {session} to {path}"
                if not session.has_ended:
                    lasts = session.may_last and self.model.users[session.email].is_remembered
                    assert (response.json["expires_at"] is None) == lasts, f"wrong expiry: {session}"
        for session in newest.values():
            for application in APPLICATIONS:
                self.check_requests(session, application)
        self.check_streams(list(newest.values()))
        if self.report:
            self.check_report(sessions_before - self.open_sessions())
            self.report = None

    def check_report(self, ended: collections.Counter[str]) -> None:
        print(" ", json.dumps(self.report["summary"]))
        rows = self.report["users"]
        assert collections.Counter({row["email"]: row["sessions_ended"] for row in rows}) == ended
        assert (self.report["count"], self.report["sessions_ended"]) == (len(rows), ended.total())
        for row in rows:
            email = row["email"]
            assert row["locked_out"] == (self.logins.get(email) in OPEN_LOGINS and row["login"] not in OPEN_LOGINS), row
            self.logins[email] = row["login"]
            for part in row["applications"]:
                old, new = self.reported[email, part["application"]], abilities(part["permissions"], part["reaching_all"])
                assert new - old <= abilities(part["gains"], part["gains"]), row
                assert old - new - {ADMINISTER} <= abilities(part["loses"], part["loses"]), row
                self.reported[email, part["application"]] = new | ({ADMINISTER} if row["cluster_administrator"] else set())
        for email in self.claims:
            assert (self.logins.get(email) == "password") == self.model.admits(email, by_provider=False), email
            for slug in APPLICATIONS:
                assert self.reported[email, slug] == self.model.rights(email, slug), f"wrong report: {email}, {slug}"

    def check_requests(self, session: Session, application: str) -> None:
        requests = {
            READ: (READ, {"unique_id": application}),
            everywhere(READ): (READ, {"unique_id": OTHER[application]}),
            SEARCH: (SEARCH, {}),
            CREATE: (CREATE, event(f"{application}-{self.model.users[session.email].id}")),
            LIST_TOKENS: (LIST_TOKENS, {}),
        }
        for gateway in GATEWAYS:
            ask = functools.partial(self.cluster.ask, token=session.token, to=gateway)
            statuses = {ADMINISTER: ask("GET", "/v1/cluster/settings").status}
            for name, (route, body) in requests.items():
                statuses[name] = ask("POST", f"/api/v1/{route}", body | {"application": application}).status
            # An event beyond the reach is unknown, which gets 400.
            assert set(statuses.values()) <= {200, 400, 403}, statuses
            allowed = {name for name, status in statuses.items() if status == 200}
            expected = self.model.rights(session.email, application) - STREAMING
            assert allowed == expected, f"wrong access: {session} in {application} at {gateway}"
            self.counts.update(allowed=len(allowed), refused=len(statuses) - len(allowed))

    def check_streams(self, newest: list[Session]) -> None:
        """Posts to both applications. Streams deliver what their sessions may replay now, or end."""
        step = self.counts["steps"]
        events = [event(f"{step}-{slug}-{turn}", application=slug) for turn in (1, 2) for slug in APPLICATIONS]
        end = self.cluster.append(events)[-1]["sequence"]
        for session in self.sessions:
            rights = set() if session.has_ended else self.model.rights(session.email, session.application) & STREAMING
            foreign, own = (f'"{step}-{OTHER.get(session.application)}-1"', f'"{step}-{session.application}-2"')
            for gateway, stream in list(session.streams.items()):
                text = read_until(stream, own)
                seen = {name for name, mark in ((REPLAY, own), (everywhere(REPLAY), foreign)) if mark in text}
                assert seen <= rights, f"wrong access: a stream of {session} at {gateway}"
                if rights == session.stream_rights:
                    assert seen == rights, f"a stream of {session} lacks events at {gateway}"
                else:
                    session.streams.pop(gateway).close()
                self.counts["streams kept" if seen else "streams ended"] += 1
            if session in newest and not session.streams and session.application in APPLICATIONS:
                self.follow(session, rights, end)

    def follow(self, session: Session, rights: set[str], start: int) -> None:
        session.stream_rights = rights
        for gateway in GATEWAYS:
            stream = session.streams[gateway] = Connection(self.cluster.gateway_port(gateway))
            stream.send(request_bytes("GET", f"/v1/events?follow=true&from={start}", headers=bearer(session.token)))
            assert stream.head()[0] == (200 if rights else 403), f"wrong access: {session} follows at {gateway}"
            if not rights:
                session.streams.pop(gateway).close()


def read_until(stream: Connection, mark: str) -> str:
    """The stream's text up to the mark, or to its end."""
    text = ""
    with contextlib.suppress(Closed, ConnectionResetError):
        while mark not in text and (chunk := stream.chunk()):
            text += chunk.decode()
    return text
