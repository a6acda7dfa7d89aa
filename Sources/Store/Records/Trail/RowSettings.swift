import Bytes

// The settings that administrative records list for each kind of row, named like the routes'
// parameters.

extension TokenRow {
    package var settings: [Setting] {
        [
            Setting("name", name), Setting("kind", "\(kind)"), Setting("permissions", permissions),
            Setting("reach", reach.slug), Setting("expires_at", time: expiresAt),
        ]
    }
}

extension RoleRow {
    package var settings: [Setting] {
        [Setting("name", name), Setting("permissions", permissions), Setting("reach", reach.slug)]
    }
}

extension ApplicationRow {
    package var settings: [Setting] {
        [
            Setting("name", name), Setting("time_zone", times.timeZone),
            Setting("date_order", times.dateOrder?.slug ?? ""),
        ]
    }
}

extension UserRow {
    package var settings: [Setting] {
        var identity: [UInt8] = []
        link?.identity.append(to: &identity)
        return [
            Setting("email", hiding: email.utf8), Setting("first_name", hiding: firstName.utf8),
            Setting("last_name", hiding: lastName.utf8), Setting("phone", hiding: phone.utf8),
            Setting("company_name", hiding: companyName.utf8),
            Setting("password", hiding: password?.digest ?? []), Setting("records", records.slugs),
            Self.setting(of: roles), Setting("remember_me", remembersMe),
            Setting("cluster_administrator", standing.contains(.administersCluster)),
            Self.setting(of: mappedRoles, named: "mapped_roles"),
            Setting("identity", hiding: identity),
        ] + (standing.contains(.assignedRolesOnly) ? [Setting("assigned_roles_only", true)] : [])
    }

    package static func setting(of roles: [RoleAssignment], named name: String = "roles") -> Setting
    {
        Setting(name, roles.map { "\($0.application)/\($0.role)" }.sorted())
    }
}

extension SubscriptionRow {
    package var settings: [Setting] {
        var conditions =
            [
                Setting("filters", filters), Setting("search.term", term), Setting("q", query),
            ] + (position == .greatest ? [] : [Setting("next_sequence", number: position.value)])
        if wantsRemovals { conditions.append(Setting("removals", true)) }
        guard let sink else { return conditions + [Setting("reach", reach.slug)] }
        return conditions + [
            Setting("kind", sink.kind.slug),
            Setting("address", hiding: sink.address.utf8, as: Sink.recorded(address: sink.address)),
            Setting("batch", sink.options.contains(.batches)),
            Setting("without_notes", sink.options.contains(.withoutNotes)),
            Setting("administration", sink.options.contains(.administration)),
            Setting("newline_framing", sink.options.contains(.newlineFraming)),
            Setting("paused", sink.pause != nil),
            Setting("skipped", number: sink.history.skippedCount),
            Setting("resending", number: sink.history.resendingCount),
        ]
    }
}

extension TargetRow {
    package var settings: [Setting] {
        var ciphertext: [UInt8] = []
        secret.append(to: &ciphertext)
        return [
            Setting("kind", kind.slug), Setting("secret", hiding: ciphertext),
            Setting("key_id", String(secret.keyID, radix: 16)),
        ]
    }
}

extension IdentityProvider {
    package var settings: [Setting] {
        var ciphertext: [UInt8] = []
        secret.append(to: &ciphertext)
        var optional: [Setting] = []
        if acceptsUnverifiedAddresses {
            optional.append(Setting("accept_unverified_addresses", true))
        }
        if let carriesLinksUntil {
            optional.append(Setting("carry_links_until", time: carriesLinksUntil))
        }
        return [
            Setting("issuer", issuer), Setting("client_id", clientID),
            Setting("client_secret", hiding: ciphertext), Setting("redirect_uri", redirectURI),
            Setting("scopes", scopes), Setting("claim", claim),
            Setting(
                "mapping", mapping.map { "\($0.value)=\($0.role.application)/\($0.role.role)" }),
            Setting("record", record.slugs.joined()),
            Setting("session_hours", number: sessionHours),
            Setting("passwords", allowsPasswords), Setting("label", label),
            Setting("auth_method", authentication.name),
        ] + optional
    }
}

extension Sink {
    /// Without its query, which may have a key.
    package static func recorded(address: String) -> String {
        let path = address.utf8.prefix { $0 != UInt8(ascii: "?") }
        return path.count == address.utf8.count
            ? address : String(decoding: path, as: UTF8.self) + "?[redacted]"
    }
}

extension MonitorDefinition {
    package var settings: [Setting] {
        let times: [Setting] =
            switch rule.schedule {
            case .none: []
            case .cron(let text, let zone): [Setting("cron", text), Setting("time_zone", zone)]
            case .interval(let seconds): [Setting("interval_seconds", number: seconds)]
            case .observed: [Setting("observed_schedule", true)]
            }
        return times + [
            Setting("application", rule.owner ?? ""),
            Setting("query", rule.query), Setting("failed_query", rule.failedQuery),
            Setting("per", "\(rule.grouping)"), Setting("grace_seconds", number: rule.graceSeconds),
            Setting("max_duration_seconds", number: rule.maxDurationSeconds),
            Setting("failures", number: rule.failures), Setting("misses", number: rule.misses),
            Setting("hung", rule.checks.contains(.hung)),
            Setting("slower", rule.checks.contains(.slower)), Setting("targets", delivery.targets),
            Setting("from", delivery.sender), Setting("include_notes", delivery.includesNotes),
            Setting("reminder_seconds", number: delivery.reminderSeconds),
        ]
    }
}

extension QuietTime {
    package var settings: [Setting] {
        [
            Setting("host_name", hostName), Setting("script_name", scriptName),
            Setting("from", time: from), Setting("until", time: until),
            Setting("cron", repetition?.cron ?? ""), Setting("time_zone", repetition?.zone ?? ""),
        ] + (repetition.map { [Setting("duration_seconds", number: $0.seconds)] } ?? [])
    }
}

extension RetentionSetting {
    package var settings: [Setting] {
        let periods = order.applications.map {
            "\($0.slug)=\($0.microseconds / CompactionOrder.dayMicroseconds)"
        }
        return [
            Setting("policy", order.policyText), Setting("application_days", periods),
            Setting("interval_seconds", number: intervalMicroseconds / 1_000_000),
        ]
    }
}

extension Membership.Row {
    package var settings: [Setting] { [Setting("address", address), Setting("role", "\(role)")] }
}
