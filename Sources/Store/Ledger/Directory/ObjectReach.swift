package import Records

// Invariants:
// - Only `ObjectReach.covers` and `Authority.coversDirectory` decide what a credential reaches.
// - The leader asks it for every change of the directory, and a gateway for every object that a path
//   names, before the route's handler runs.

/// Something stored that not every holder of a permission may see or change.
package enum StoredObject: Sendable {
    /// A subscription or a sink.
    case subscription(SubscriptionRow)
    /// A monitor, with its quiet times.
    case monitor(MonitorRule)
    case incident(Incident)
    case notification(Notification)
    /// A target belongs to all that send to it. An unused one belongs to nobody yet.
    case target(uses: [TargetUse])
    /// The application is that of its event or scope; nil for all, or for none.
    case hold(application: String?)
    case dismissal(application: String)
    /// An application's tokens and roles, and the users who have those roles.
    case access(application: String)
    /// Something that acts on the events of all applications, such as the alert rules.
    case clusterWide
}

/// The stored objects that a credential reaches with one permission.
package struct ObjectReach: Sendable {
    package typealias Permission = (resource: String, action: String)

    /// nil for a credential that no longer exists, which reaches nothing.
    private let authority: Authority?
    private let needed: [Permission]
    private let directory: Directory

    package init(of authority: Authority?, to permission: Permission, in directory: Directory) {
        self.authority = authority
        needed = [permission] + (Self.readsRuns(permission) ? [("audit_events_fmp", "index")] : [])
        self.directory = directory
    }

    /// Whether the permission shows runs or can send them anywhere, and so reaches no further than its
    /// holder's searches.
    package static func readsRuns(_ permission: Permission) -> Bool {
        permission == ("monitors", "create") || permission == ("monitors", "update")
            || permission == ("scripts", "dismiss")
    }

    /// Whether all objects of the resource are `clusterWide`.
    package static func needsAll(_ resource: String) -> Bool {
        resource == "sinks" || resource == "alerts"
    }

    package var coversAll: Bool { covers(owner: nil) }

    package func covers(_ object: StoredObject) -> Bool {
        switch object {
        case .subscription(let row): covers(owner: row.reach == .all ? nil : row.application)
        case .monitor(let rule): covers(owner: rule.owner)
        // A deleted monitor leaves no owner behind, so its incidents need the reach `all`.
        case .incident(let incident):
            covers(owner: directory.monitors.monitor(incident.key.monitor)?.definition.rule.owner)
        case .notification(let notification): covers(notification: notification)
        case .target(let uses): uses.allSatisfy { covers(owner: $0.owner) }
        case .hold(let application): covers(owner: application)
        case .dismissal(let application): covers(owner: application)
        // A role's reach `all` opens other applications' events, but not their administration.
        case .access(let application): needed.allSatisfy { holds($0, in: application) }
        case .clusterWide: coversAll
        }
    }

    /// Notifications about the cluster are for everybody with the permission.
    private func covers(notification: Notification) -> Bool {
        if let name = notification.monitorName {
            return covers(owner: directory.monitors.monitor(named: name)?.definition.rule.owner)
        }
        switch notification.state {
        case .subscriptionCompacted:
            let application = String(notification.rule.prefix { $0 != "/" })
            let name = String(notification.rule.dropFirst(application.count + 1))
            let row = directory.subscription(name, of: application)
            return row.map { covers(.subscription($0)) } ?? covers(owner: application)
        case .wrongSetting:
            let warning = directory.doubts.first { $0.notification == notification.id }
            return covers(owner: warning?.doubt.application)
        default: return true
        }
    }

    /// `owner` is nil for all applications, and empty for none. A session reaches every application in
    /// which its user has the permission.
    private func covers(owner: String?) -> Bool {
        guard let authority else { return false }
        return needed.allSatisfy { permission in
            if authority.reach(permission.resource, permission.action) == .all { return true }
            guard let owner, !owner.isEmpty else { return false }
            return (authority.kind == .session || authority.application == owner)
                && holds(permission, in: owner)
        }
    }

    private func holds(_ permission: Permission, in application: String) -> Bool {
        let there = authority.flatMap { directory.authority(of: $0.id, application: application) }
        return there?.permits(permission.resource, permission.action) ?? false
    }
}
