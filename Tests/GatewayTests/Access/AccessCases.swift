import Records

@testable import Gateway

/// All that is asked for, in the order of Tests/access.txt. Each route has one at least.
enum AccessCases {
    static let all: [AccessCase] =
        events + tokens + sessions + users + directory + mail + native + cluster
        + MonitorAccessCases.all + SignInAccessCases.all + MailAccessCases.all
        + InvitationAccessCases.all

    static func event(_ id: String, _ more: String = "") -> String {
        "{\"unique_id\":\"\(id)\",\"script_name\":\"s\",\"host_name\":\"h\",\"file_name\":\"f\","
            + "\"start_time\":\"2026-11-24\"\(more)}"
    }

    private static let revising = ",\"stop_time\":\"2026-11-25\""
    private static let here = "\"application\":\"planox2\""
    private static let there = "\"application\":\"planoorder\""

    // MARK: Events

    private static let events: [AccessCase] = [
        creation("a new event", "new"),
        creation("a new event for planoorder", "new", ",\(there)"),
        AccessCase(
            route: "audit_events_fmp/create", meaning: "revise what one wrote oneself",
            body: event("mine", revising), before: event("mine")),
        creation("revise an event of a token of planox2", AccessEvents.ofToken, revising),
        creation("revise what somebody wrote in planox2", AccessEvents.ofPerson, revising),
        creation("revise an event of a token of planoorder", AccessEvents.ofOtherToken, revising),
        reading("read an event of planox2", AccessEvents.ofToken),
        reading("read an event of planoorder", AccessEvents.ofOtherToken),
        reading(
            "read an event of planoorder, for planoorder", AccessEvents.ofOtherToken, ",\(there)"),
        reading("read an older revision", AccessEvents.ofToken, ",\"revision\":1"),
        AccessCase(
            route: "audit_events_fmp/history",
            body: "{\"unique_id\":\"\(AccessEvents.ofToken)\"}"),
        AccessCase(route: "audit_events_fmp/index", body: "{\"count\":true}"),
        AccessCase(route: "audit_events_fmp/counts", body: "{\"by\":\"host_name\"}"),
        AccessCase(
            route: "audit_events_fmp/index", meaning: "any revision",
            body: "{\"revisions\":\"any\"}"),
        AccessCase(
            route: "audit_events_fmp/counts", meaning: "a past moment", body: "{\"as_of\":1}"),
        erasure("audit_events_fmp/erase", "an event of planox2", AccessEvents.ofToken),
        erasure("audit_events_fmp/erase", "an event of planoorder", AccessEvents.ofOtherToken),
    ]

    private static func erasure(_ route: String, _ meaning: String, _ id: String) -> AccessCase {
        AccessCase(
            route: route, meaning: meaning, body: "{\"unique_id\":\"\(id)\",\"reason\":\"r\"}")
    }

    private static func creation(
        _ meaning: String, _ id: String, _ more: String = ""
    ) -> AccessCase {
        AccessCase(route: "audit_events_fmp/create", meaning: meaning, body: event(id, more))
    }

    private static func reading(
        _ meaning: String, _ id: String, _ more: String = ""
    ) -> AccessCase {
        AccessCase(
            route: "audit_events_fmp/read", meaning: meaning,
            body: "{\"unique_id\":\"\(id)\"\(more)}")
    }

    // MARK: Tokens

    private static let tokens: [AccessCase] = [
        token("for planox2, by default", here),
        token("for planox2, with reach all", here + ",\"reach\":\"all\""),
        token("for planox2, with *", here + ",\"permissions\":[\"*\"]"),
        token("for planox2, with an expiry", here + ",\"expires_at\":\"2030-01-01T00:00:00Z\""),
        token(
            "for planox2, to suppress alerts",
            here + ",\"permissions\":[\"events/suppress_alerts\"]"),
        token("for planoorder, by default", there),
        token("an administrator's, with *", "\"kind\":\"admin\""),
        token(
            "an administrator's, with cluster/backup",
            "\"kind\":\"admin\",\"permissions\":[\"cluster/backup\"]"),
        AccessCase(route: "tokens/index", body: "{\"count\":true}", counts: true),
        revocation("a token of planox2", AccessDirectory.imports),
        revocation("a token of planoorder", AccessDirectory.orders),
        revocation("an administrator's with cluster/backup", AccessDirectory.backup),
        revocation("an administrator's with *", TokenID(1)),
    ]

    private static func token(_ meaning: String, _ members: String) -> AccessCase {
        AccessCase(route: "tokens/create", meaning: meaning, body: "{\(members)}")
    }

    private static func revocation(_ meaning: String, _ id: TokenID) -> AccessCase {
        AccessCase(route: "tokens/revoke", meaning: meaning, body: "{\"id\":\"\(id)\"}")
    }

    // MARK: Sessions

    private static let sessions: [AccessCase] =
        ["client", "newcomer", "kept-out", "suspended"].map(login) + [
            session("read", "one's own", nil),
            session("read", "a client's", AccessDirectory.session),
            session("read", "a cluster's administrator's", AccessDirectory.chiefSession),
            session("delete", "one's own", nil),
            session("delete", "a client's", AccessDirectory.session),
            session("delete", "a cluster's administrator's", AccessDirectory.chiefSession),
            AccessCase(route: "sessions/index", body: "{\"count\":true}", counts: true),
        ]

    private static func login(_ name: String) -> AccessCase {
        AccessCase(
            route: "sessions/create", meaning: "log in as \(name)",
            body: "{\"email\":\"\(name)@example.com\",\"password\":\"\(AccessDirectory.password)\","
                + "\(here)}")
    }

    private static func session(_ verb: String, _ meaning: String, _ id: TokenID?) -> AccessCase {
        AccessCase(
            route: "sessions/\(verb)", meaning: meaning,
            body: id.map { "{\"id\":\"\($0)\"}" } ?? "{\"session_view\":\"none\"}")
    }

    // MARK: Users

    private static let users: [AccessCase] = [
        AccessCase(
            route: "users/client_register", body: "{\"first_name\":\"A\",\"last_name\":\"B\"}"),
        AccessCase(
            route: "users/change_password",
            body: "{\"password\":\"\(AccessDirectory.password)\",\"new_password\":\"another one\"}"),
        user("who may register", ""), user("a client", ",\"records\":[\"client\"]"),
        user("an employee", ",\"records\":[\"employee\"]"),
        user("with the role planox2/administrator", ",\"roles\":[\"planox2/administrator\"]"),
        user("who administers the cluster", ",\"cluster_administrator\":true"),
        userRead("a client", AccessDirectory.somebody),
        userRead("a user with a role of planoorder alone", AccessDirectory.clerk),
        AccessCase(route: "users/index", body: "{\"count\":true}", counts: true),
        change("a client's name", "\"first_name\":\"C\""),
        change("a client's password", "\"password\":\"another one\""),
        change("a client's records", "\"records\":[\"employee\"]"),
        change("suspend a client", "\"records\":[]"),
        change("give the role planox2/auditor", "\"roles\":[\"planox2/auditor\"]"),
        change("give the role planox2/administrator", "\"roles\":[\"planox2/administrator\"]"),
        change("give the role planoorder/clerk", "\"roles\":[\"planoorder/clerk\"]"),
        change("make an administrator of the cluster", "\"cluster_administrator\":true"),
        change(
            "an administrator of the cluster none", "\"cluster_administrator\":false",
            AccessDirectory.chief),
        AccessCase(
            route: "users/delete", meaning: "a client",
            body: "{\"id\":\"\(AccessDirectory.somebody)\"}"),
        AccessCase(
            route: "users/delete", meaning: "an administrator of the cluster",
            body: "{\"id\":\"\(AccessDirectory.chief)\"}"),
    ]

    private static func user(_ meaning: String, _ more: String) -> AccessCase {
        AccessCase(
            route: "users/create", meaning: meaning, body: "{\"email\":\"new@example.com\"\(more)}")
    }

    private static func userRead(_ meaning: String, _ id: UserID) -> AccessCase {
        AccessCase(route: "users/read", meaning: meaning, body: "{\"id\":\"\(id)\"}")
    }

    private static func change(
        _ meaning: String, _ members: String, _ id: UserID = AccessDirectory.somebody
    ) -> AccessCase {
        AccessCase(
            route: "users/update", meaning: meaning, body: "{\"id\":\"\(id)\",\(members)}")
    }

    // MARK: Applications, roles, services

    private static let directory: [AccessCase] = [
        AccessCase(
            route: "applications/create", meaning: "with the first roles",
            body: "{\"slug\":\"blue\"}"),
        AccessCase(
            route: "applications/create", meaning: "with the role client alone",
            body: "{\"slug\":\"blue\",\"roles\":[\"client\"]}"),
        AccessCase(route: "applications/read", body: "{\"slug\":\"planox2\"}"),
        AccessCase(route: "applications/index", body: "{\"count\":true}", counts: true),
        AccessCase(
            route: "applications/update", meaning: "rename planox2",
            body: "{\"slug\":\"planox2\",\"name\":\"n\"}"),
        AccessCase(
            route: "applications/update", meaning: "rename planoorder",
            body: "{\"slug\":\"planoorder\",\"name\":\"n\"}"),
        AccessCase(route: "applications/delete", body: "{\"slug\":\"empty\"}"),
        role("create", "of planox2, with reach own", here, "new", "audit_events_fmp/read"),
        role(
            "create", "of planox2, with reach all", here, "new", "audit_events_fmp/read",
            ",\"reach\":\"all\""),
        role("create", "of planox2, with *", here, "new", "*"),
        role("create", "of planox2, with users/update", here, "new", "users/update"),
        role("create", "of planox2, with users/delete", here, "new", "users/delete"),
        role("create", "of planoorder", there, "new", "audit_events_fmp/read"),
        AccessCase(route: "roles/index", body: "{\"count\":true}", counts: true),
        role("update", "of planox2", here, "client", "audit_events_fmp/read"),
        role("update", "of planoorder", there, "client", "audit_events_fmp/read"),
        AccessCase(
            route: "roles/delete", meaning: "of planox2", body: "{\"slug\":\"unused\",\(here)}"),
        AccessCase(
            route: "roles/delete", meaning: "of planoorder", body: "{\"slug\":\"liaison\",\(there)}"
        ),
        AccessCase(route: "services/index", body: "{\"count\":true}"),
        AccessCase(route: "services/deploy", body: "{\"service\":\"holds\"}"),
        AccessCase(route: "services/withdraw", body: "{\"service\":\"holds\"}"),
        AccessCase(route: "routes/index", body: "{\"count\":true}"),
        AccessCase(route: "routes/deploy", body: "{\"route\":\"holds/create\"}"),
        AccessCase(route: "routes/withdraw", body: "{\"route\":\"holds/create\"}"),
    ]

    private static func role(
        _ verb: String, _ meaning: String, _ application: String, _ slug: String,
        _ permission: String, _ more: String = ""
    ) -> AccessCase {
        AccessCase(
            route: "roles/\(verb)", meaning: meaning,
            body: "{\"slug\":\"\(slug)\",\"permissions\":[\"\(permission)\"],\(application)\(more)}"
        )
    }

    private static let mail: [AccessCase] = [
        AccessCase(route: "notifications/index", body: "{\"count\":true}"),
        AccessCase(route: "notifications/read", body: "{\"id\":\"1\"}"),
        AccessCase(route: "alerts/read", body: "{\"session_view\":\"none\"}"),
        AccessCase(route: "alerts/update", body: "{\"rules\":\"from = a@b.c\"}"),
    ]

    // MARK: The native surface

    private static let native: [AccessCase] = [
        AccessCase(
            route: "POST /v1/events", meaning: "a new event", body: event("new")),
        AccessCase(
            route: "POST /v1/events", meaning: "without alerts", path: "?alerts=false",
            body: event("new")),
        AccessCase(route: "POST /v1/events/dry-run", body: event("new")),
        AccessCase(route: "GET /v1/events", meaning: "audit events"),
        AccessCase(
            route: "GET /v1/events", meaning: "administrative events",
            path: "?resource=administration"),
        AccessCase(route: "GET /v1/events", meaning: "both", path: "?resource=all"),
        AccessCase(route: "GET /v1/events", meaning: "follow", path: "?follow=true"),
        AccessCase(route: "GET /v1/events", meaning: "removals", path: "?removals=true"),
        AccessCase(route: "GET /v1/events", meaning: "some fields", path: "?fields=posted"),
        AccessCase(route: "GET /v1/events", meaning: "a stale read", path: "?stale=true"),
        AccessCase(route: "GET /v1/export", meaning: "audit events"),
        AccessCase(
            route: "GET /v1/export", meaning: "administrative events",
            path: "?resource=administration"),
        AccessCase(
            route: "GET /v1/export", meaning: "a period with its proof", path: "?format=tar"),
        one("an event of planox2", AccessEvents.ofToken),
        one("an event of planoorder", AccessEvents.ofOtherToken),
        one("an older revision", AccessEvents.ofToken + "?revision=1"),
        one("all revisions", AccessEvents.ofToken + "?history=true"),
        AccessCase(route: "POST /v1/subscriptions", body: "{\"name\":\"new\"}"),
        AccessCase(route: "GET /v1/subscriptions"),
        AccessCase(route: "DELETE /v1/subscriptions/", path: "siem"),
        AccessCase(
            route: "DELETE /v1/subscriptions/", meaning: "naming planox2",
            path: "siem?application=planox2"),
        AccessCase(
            route: "POST /v1/subscriptions/*/reset", path: "siem/reset", body: "{\"from\":0}"),
        AccessCase(
            route: "POST /v1/subscriptions/*/reset", meaning: "naming planox2",
            path: "siem/reset?application=planox2", body: "{\"from\":0}"),
        AccessCase(route: "GET /v1/subscriptions/*/events", path: "siem/events"),
        AccessCase(
            route: "POST /v1/subscriptions/*/acknowledge", path: "siem/acknowledge",
            body: "{\"sequence\":7,\"lease\":\"\(String(repeating: "0", count: 32))\"}"),
        AccessCase(route: "GET /v1/cluster/subscriptions"),
    ]

    private static func one(_ meaning: String, _ path: String) -> AccessCase {
        AccessCase(route: "GET /v1/events/", meaning: meaning, path: path)
    }

    private static let cluster: [AccessCase] = [
        AccessCase(
            route: "POST /v1/sinks",
            body: "{\"name\":\"new\",\"kind\":\"otlp\",\"address\":\"https://example.com\"}"),
        AccessCase(route: "GET /v1/sinks"),
        AccessCase(route: "DELETE /v1/sinks/", path: "splunk"),
        AccessCase(route: "POST /v1/sinks/*/pause", path: "splunk/pause"),
        AccessCase(route: "POST /v1/sinks/*/resume", path: "splunk/resume"),
        AccessCase(
            route: "POST /v1/sinks/*/update", path: "splunk/update",
            body: "{\"without_notes\":true}"),
        AccessCase(route: "GET /v1/sinks/*/skipped", path: "splunk/skipped"),
        AccessCase(route: "DELETE /v1/sinks/*/skipped", path: "splunk/skipped"),
        AccessCase(route: "POST /v1/sinks/*/resend", path: "splunk/resend"),
        AccessCase(route: "POST /v1/sinks/*/test", path: "splunk/test"),
        AccessCase(route: "GET /v1/volume"),
        AccessCase(route: "GET /v1/self"),
        AccessCase(route: "GET /v1/cluster"),
        permissions("of oneself", ""),
        permissions("of a client", "?who=\(AccessDirectory.somebody)&application=planox2"),
        permissions("of a token of planox2", "?who=\(AccessDirectory.imports)"),
        permissions("of a token of planoorder", "?who=\(AccessDirectory.orders)"),
        permissions("of the role planox2/client", "?who=planox2/client"),
        AccessCase(route: "GET /v1/cluster/settings"),
        AccessCase(route: "POST /v1/cluster/settings", body: "{\"record_reads\":true}"),
        AccessCase(route: "POST /v1/cluster/transfer", body: "{\"node\":2}"),
        AccessCase(route: "POST /v1/cluster/seal"),
        AccessCase(
            route: "POST /v1/cluster/backups", body: #"{"destination":"a:/b","sequence":1}"#),
        AccessCase(route: "POST /v1/cluster/backups/retire", body: #"{"destination":"a:/b"}"#),
        AccessCase(route: "GET /v1/cluster/entries"),
        AccessCase(
            route: "POST /v1/cluster/copies",
            body: #"{"destination":"a:/b","writer":"0123456789abcdef0123456789abcdef","host":"a"}"#),
        AccessCase(route: "GET /v1/cluster/members"),
        AccessCase(route: "POST /v1/cluster/members", body: "{\"node\":4,\"address\":\"a:1\"}"),
        AccessCase(
            route: "POST /v1/cluster/members/move", body: "{\"node\":2,\"address\":\"a:1\"}"),
        AccessCase(route: "POST /v1/cluster/members/promote", body: "{\"node\":4}"),
        AccessCase(route: "POST /v1/cluster/members/remove", body: "{\"node\":2}"),
        AccessCase(route: "POST /v1/cluster/upgrade"),
        AccessCase(route: "GET /v1/cluster/segments"),
        AccessCase(route: "GET /v1/cluster/files", path: "?node=1&piece=manifest"),
        AccessCase(
            route: "POST /v1/compactions", meaning: "say what would go", body: "{\"dry_run\":true}"),
        AccessCase(
            route: "POST /v1/compactions", meaning: "begin a run", body: "{\"policy\":\"latest\"}"),
        AccessCase(route: "GET /v1/compactions"),
        AccessCase(route: "POST /v1/compactions/stop"),
        AccessCase(
            route: "POST /v1/cluster/recoveries",
            body: #"{"from":1,"until":2,"recorded_until":"2026-11-02T06:00:00.000000Z"}"#),
        AccessCase(
            route: "POST /v1/erasures/marks",
            body: #"{"marks":["\#(String(repeating: "ab", count: 32))"],"until":1,"reason":"r"}"#),
        AccessCase(route: "GET /v1/retention"),
        AccessCase(
            route: "POST /v1/retention", body: "{\"policy\":\"latest\",\"every_seconds\":60}"),
        AccessCase(route: "DELETE /v1/retention"),
        AccessCase(route: "GET /v1/holds"),
        AccessCase(
            route: "POST /v1/holds",
            body: "{\"unique_id\":\"\(AccessEvents.ofToken)\",\"reason\":\"r\"}"),
        AccessCase(route: "DELETE /v1/holds/", path: AccessEvents.ofToken),
        AccessCase(route: "GET /v1/case-holds"),
        AccessCase(route: "POST /v1/case-holds", body: "{\"name\":\"a\",\"reason\":\"r\"}"),
        AccessCase(route: "GET /v1/case-holds/", path: "a"),
        AccessCase(route: "DELETE /v1/case-holds/", path: "a"),
        erasure("POST /v1/erasures", "an event of planox2", AccessEvents.ofToken),
        erasure("POST /v1/erasures", "an event of planoorder", AccessEvents.ofOtherToken),
        AccessCase(
            route: "POST /v1/erasures/batch", body: "{\"unique_ids\":[\"a\"],\"reason\":\"r\"}"),
        AccessCase(
            route: "POST /v1/erasures/records", body: "{\"search.term\":\"a\",\"reason\":\"r\"}"),
        AccessCase(route: "POST /v1/erasures/plan", body: "{\"q\":\"a\"}"),
        AccessCase(route: "GET /v1/erasures/matches", path: "?q=a"),
        AccessCase(route: "POST /v1/erasures/preview", body: "{\"q\":\"a\"}"),
        AccessCase(route: "POST /v1/held-events", body: "{\"unique_ids\":[\"a\"]}"),
        AccessCase(route: "GET /v1/recording-period"),
        AccessCase(route: "GET /v1/compactions/warnings"),
        AccessCase(route: "GET /tlog/checkpoint"),
        AccessCase(route: "GET /tlog/vkey"),
        AccessCase(route: "GET /tlog/proof", path: "?sequence=1"),
        AccessCase(route: "GET /tlog/consistency", path: "?old=1"),
        AccessCase(route: "POST /v1/cluster/anchor", path: "?name=backup-checkpoint&size=1"),
        AccessCase(route: "GET /tlog/tile/", path: "0/000"),
        AccessCase(route: "GET /health/live"), AccessCase(route: "GET /health/ready"),
        AccessCase(route: "GET /health/member"),
        AccessCase(route: "GET /health/host"),
        AccessCase(route: "GET /metrics"), AccessCase(route: "GET /openapi.json"),
        AccessCase(route: "GET /ping/", meaning: "without a ping key", path: "key/backup"),
    ]

    private static func permissions(_ meaning: String, _ path: String) -> AccessCase {
        AccessCase(route: "GET /v1/permissions", meaning: meaning, path: path)
    }
}
