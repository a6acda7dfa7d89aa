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
    case everySeconds, periods, confirm, notify, stopAtLockout
    case uniqueIDs, recordedSince, recordedUntil, since, before
    case expiresAt, problem, pastOnly, until, durationSeconds
    case monitorQuery, failedQuery, per, cron, intervalSeconds, observedSchedule, graceSeconds
    case maxDurationSeconds, failures, misses, hung, slower, targets, reminderSeconds, includeNotes
    case code, verifier, issuerOfRedirect
    case destination, keep, verified, uploaded, sameDisk, watchBackups
    case digest, proof, key

    /// The name on the wire.
    package var text: String { Self.texts[Int(rawValue)] }

    private static let texts = [
        "accept_unverified_addresses", "carry_links", "sso_subject",
        "issuer", "client_id", "client_secret", "redirect_uri", "scopes", "claim", "mapping",
        "record", "session_hours", "passwords", "label", "auth_method", "assigned_roles_only",
        "access",
        "newline_framing", "secret", "new_key", "server", "user", "insecure_plain", "removals",
        "q", "query_time", "as_of", "revisions", "written_by",
        "unique_id", "script_name", "host_name", "file_name", "start_time", "stop_time", "notes",
        "updated_in", "token", "application_view", "application", "session_view",
        "expected_revision", "revision", "name", "kind", "permissions", "id", "node", "reason",
        "policy", "dry_run", "from", "email", "password", "redirect_url", "view", "remember_me",
        "first_name", "last_name", "phone", "company_name", "records", "roles", "slug", "service",
        "route", "address", "search.term", "search.attributes", "filters", "count", "page.size",
        "page.number", "page.after", "sort.by", "sort.order", "rules", "new_password",
        "reach", "cluster_administrator", "time_zone", "date_order", "page.seconds",
        "lease", "sequence", "record_reads", "batch", "without_notes", "administration", "by",
        "every",
        "value_buckets", "empty_buckets", "filters_in_time_zone", "skip_damaged", "percentiles",
        "every_seconds", "periods", "confirm", "notify", "stop_at_lockout",
        "unique_ids", "recorded_since", "recorded_until", "since", "before",
        "expires_at", "problem", "past_only", "until", "duration_seconds",
        "query", "failed_query", "per", "cron", "interval_seconds", "observed_schedule",
        "grace_seconds",
        "max_duration_seconds", "failures", "misses", "hung", "slower", "targets",
        "reminder_seconds", "include_notes",
        "code", "verifier", "iss",
        "destination", "keep", "verified", "uploaded", "same_disk", "watch_backups",
        "digest", "proof", "key",
    ]
}
