/// Anything that has permissions: a token, a role, a session as it acts for one application.
package protocol PermissionHolder {
    /// `resource/action`, `resource/*` or `*`.
    var permissions: [String] { get }
    /// Whether `*` is everything; else it is what an application's administrator may do.
    var isOfCluster: Bool { get }
}

extension PermissionHolder {
    package var isOfCluster: Bool { true }

    /// Whether the holder may do `action` on `resource`.
    package func permits(_ resource: String, _ action: String) -> Bool {
        Permission.covers(permissions, resource, action, ofCluster: isOfCluster)
    }

    /// Whether the holder may give `permission` to another: only what it holds itself.
    package func mayGrant(_ permission: String) -> Bool {
        guard permission != "*" else { return permissions.contains("*") }
        if permission == Permission.readOwn, permits("audit_events_fmp", "read") { return true }
        let parts = permission.split(separator: "/", maxSplits: 1)
        return parts.count == 2 && permits(String(parts[0]), String(parts[1]))
    }
}

/// Permissions as texts.
package enum Permission {
    /// The part of `audit_events_fmp/read` that covers the events which a user owns.
    package static let readOwn: String = "audit_events_fmp/read_own"

    /// Actions that no `resource/*` has: what cannot be made good again, and what touches the record of
    /// others. They are given by name, or by `*`.
    private static let apart = ["erase", "revise", "suppress_alerts"]

    /// Services of the whole cluster, which `*` has only where its holder administers the cluster.
    private static let clusterResources = [
        "alerts", "cluster", "compactions", "holds", "members", "monitors", "notifications",
        "routes", "services", "sessions", "sinks", "targets",
    ]

    /// Whether one of `permissions` is `action` on `resource`. `ofCluster`: `*` has what belongs to the
    /// whole cluster too.
    package static func covers(
        _ permissions: [String], _ resource: String, _ action: String, ofCluster: Bool
    ) -> Bool {
        permissions.contains { permission in
            let text = permission.utf8
            if text.elementsEqual("*".utf8) {
                return ofCluster || !isOfCluster(resource, action)
            }
            guard text.starts(with: resource.utf8) else { return false }
            let rest = text.dropFirst(resource.utf8.count)
            return rest.elementsEqual("/*".utf8) && !apart.contains(action)
                && resource != "administration"
                || (rest.first == UInt8(ascii: "/") && rest.dropFirst().elementsEqual(action.utf8))
        }
    }

    /// Whether it belongs to the whole cluster, and not to an application's settings, roles, tokens and
    /// events. `*` as the action: whether any of the resource's does.
    package static func isOfCluster(_ resource: String, _ action: String) -> Bool {
        switch resource {
        // Alert rules and monitors are the cluster's.
        case "events": action == "suppress_alerts"
        case "users": !["index", "read", "update"].contains(action)
        case "applications": !["index", "read", "update"].contains(action)
        default: clusterResources.contains(resource)
        }
    }

    /// Whether an application's token can use it. Erasing counts as administration.
    package static func isOfEvents(_ resource: String, _ action: String) -> Bool {
        (resource == "audit_events_fmp" || resource == "events") && action != "erase"
    }

    /// Whether the text is a permission: `*`, `resource/*` or `resource/action`, in lower-case
    /// letters, digits and underscores.
    package static func isWellFormed(_ text: String) -> Bool {
        guard text != "*" else { return true }
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        return parts.count == 2 && isWord(parts[0]) && (parts[1] == "*" || isWord(parts[1]))
    }

    /// Whether the text is a word of lower-case letters, digits and underscores, as slugs are.
    package static func isWord(_ text: Substring) -> Bool {
        !text.isEmpty
            && text.utf8.allSatisfy { byte in
                (0x61...0x7A).contains(byte) || (0x30...0x39).contains(byte) || byte == 0x5F
            }
    }
}
