/// The parameters that routes know. A name with a dot may come as it stands, or as a member of an
/// object: `{"page":{"size":10}}`.
package enum ParameterName: UInt8, CaseIterable, Sendable {
    case acceptUnverifiedAddresses, carryLinks, ssoSubject
    case issuer, clientID, clientSecret, redirectURI, scopes, claim, mapping, record, sessionHours
    case passwords, label, authMethod, assignedRolesOnly, access
    case newlineFraming, secret, newKey, server, user, insecurePlain, removals
    case query, queryTime, asOf, revisions, writtenBy
    case uniqueID, scriptName, hostName, fileName, startTime, stopTime, notes, updatedIn, token
    case applicationView, application, sessionView, expectedRevision, revision, name, kind
    case permissions, id, node, reason, policy, dryRun, from, email, password, redirectURL, view
    case rememberMe, firstName, lastName, phone, companyName, records, roles, slug, service
    case route, address, searchTerm, searchAttributes, filters, count, pageSize, pageNumber,
        pageAfter
    case sortBy, sortOrder, rules, newPassword, reach, clusterAdministrator, timeZone, dateOrder,
        pageSeconds
    case lease, sequence, recordReads, batch, withoutNotes, administration, by, every
    case valueBuckets, emptyBuckets, filtersInTimeZone, skipDamaged, percentiles
    case generation, everySeconds, periods, confirm, notify, stopAtLockout
    case uniqueIDs, recordedSince, recordedUntil, since, before
    case expiresAt, problem, pastOnly, until, durationSeconds
    case monitorQuery, failedQuery, per, cron, intervalSeconds, observedSchedule, graceSeconds
    case maxDurationSeconds, failures, misses, hung, slower, targets, reminderSeconds, includeNotes
    case code, verifier, issuerOfRedirect
    case destination, keep, verified, uploaded, sameDisk, watchBackups, writer, host, release
    case digest, proof, key
    case marks, clusters, writers, openRuns, withoutErasures

    /// The name on the wire.
    package var text: String { Self.texts[Int(rawValue)] }

    /// A table, because the search for a request's parameter compares many names in a row.
    private static let texts: [String] = allCases.map(\.spelling)

    private var spelling: String {
        switch self {
        case .acceptUnverifiedAddresses: "accept_unverified_addresses"
        case .carryLinks: "carry_links"
        case .ssoSubject: "sso_subject"
        case .issuer: "issuer"
        case .clientID: "client_id"
        case .clientSecret: "client_secret"
        case .redirectURI: "redirect_uri"
        case .scopes: "scopes"
        case .claim: "claim"
        case .mapping: "mapping"
        case .record: "record"
        case .sessionHours: "session_hours"
        case .passwords: "passwords"
        case .label: "label"
        case .authMethod: "auth_method"
        case .assignedRolesOnly: "assigned_roles_only"
        case .access: "access"
        case .newlineFraming: "newline_framing"
        case .secret: "secret"
        case .newKey: "new_key"
        case .server: "server"
        case .user: "user"
        case .insecurePlain: "insecure_plain"
        case .removals: "removals"
        case .query: "q"
        case .queryTime: "query_time"
        case .asOf: "as_of"
        case .revisions: "revisions"
        case .writtenBy: "written_by"
        case .uniqueID: "unique_id"
        case .scriptName: "script_name"
        case .hostName: "host_name"
        case .fileName: "file_name"
        case .startTime: "start_time"
        case .stopTime: "stop_time"
        case .notes: "notes"
        case .updatedIn: "updated_in"
        case .token: "token"
        case .applicationView: "application_view"
        case .application: "application"
        case .sessionView: "session_view"
        case .expectedRevision: "expected_revision"
        case .revision: "revision"
        case .name: "name"
        case .kind: "kind"
        case .permissions: "permissions"
        case .id: "id"
        case .node: "node"
        case .reason: "reason"
        case .policy: "policy"
        case .dryRun: "dry_run"
        case .from: "from"
        case .email: "email"
        case .password: "password"
        case .redirectURL: "redirect_url"
        case .view: "view"
        case .rememberMe: "remember_me"
        case .firstName: "first_name"
        case .lastName: "last_name"
        case .phone: "phone"
        case .companyName: "company_name"
        case .records: "records"
        case .roles: "roles"
        case .slug: "slug"
        case .service: "service"
        case .route: "route"
        case .address: "address"
        case .searchTerm: "search.term"
        case .searchAttributes: "search.attributes"
        case .filters: "filters"
        case .count: "count"
        case .pageSize: "page.size"
        case .pageNumber: "page.number"
        case .pageAfter: "page.after"
        case .sortBy: "sort.by"
        case .sortOrder: "sort.order"
        case .rules: "rules"
        case .newPassword: "new_password"
        case .reach: "reach"
        case .clusterAdministrator: "cluster_administrator"
        case .timeZone: "time_zone"
        case .dateOrder: "date_order"
        case .pageSeconds: "page.seconds"
        case .lease: "lease"
        case .generation: "generation"
        case .sequence: "sequence"
        case .recordReads: "record_reads"
        case .batch: "batch"
        case .withoutNotes: "without_notes"
        case .administration: "administration"
        case .by: "by"
        case .every: "every"
        case .valueBuckets: "value_buckets"
        case .emptyBuckets: "empty_buckets"
        case .filtersInTimeZone: "filters_in_time_zone"
        case .skipDamaged: "skip_damaged"
        case .percentiles: "percentiles"
        case .everySeconds: "every_seconds"
        case .periods: "periods"
        case .confirm: "confirm"
        case .notify: "notify"
        case .stopAtLockout: "stop_at_lockout"
        case .uniqueIDs: "unique_ids"
        case .recordedSince: "recorded_since"
        case .recordedUntil: "recorded_until"
        case .since: "since"
        case .before: "before"
        case .expiresAt: "expires_at"
        case .problem: "problem"
        case .pastOnly: "past_only"
        case .until: "until"
        case .durationSeconds: "duration_seconds"
        case .monitorQuery: "query"
        case .failedQuery: "failed_query"
        case .per: "per"
        case .cron: "cron"
        case .intervalSeconds: "interval_seconds"
        case .observedSchedule: "observed_schedule"
        case .graceSeconds: "grace_seconds"
        case .maxDurationSeconds: "max_duration_seconds"
        case .failures: "failures"
        case .misses: "misses"
        case .hung: "hung"
        case .slower: "slower"
        case .targets: "targets"
        case .reminderSeconds: "reminder_seconds"
        case .includeNotes: "include_notes"
        case .code: "code"
        case .verifier: "verifier"
        case .issuerOfRedirect: "iss"
        case .destination: "destination"
        case .keep: "keep"
        case .verified: "verified"
        case .uploaded: "uploaded"
        case .sameDisk: "same_disk"
        case .watchBackups: "watch_backups"
        case .writer: "writer"
        case .host: "host"
        case .release: "release"
        case .digest: "digest"
        case .proof: "proof"
        case .key: "key"
        case .marks: "marks"
        case .clusters: "clusters"
        case .writers: "writers"
        case .openRuns: "open_runs"
        case .withoutErasures: "without_erasures"
        }
    }
}
