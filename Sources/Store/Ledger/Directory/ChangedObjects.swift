import Records

/// Finds the stored objects that a change touches, all of which its author has to reach. The switches
/// have no default, so that a new kind of change must name its objects.
struct ChangedObjects {
    let directory: Directory

    /// Objects that do not exist are left out; the change's own validation reports them.
    func objects(of change: DirectoryCommand.Change) -> [StoredObject] {
        switch change {
        case .directory(let change): return objects(of: change)
        case .revokeToken(let id):
            guard let row = directory.token(id), row.kind != .administrator else { return [] }
            return [.access(application: row.application)]
        // Granting.swift checks new tokens and administrators' tokens, permission by permission.
        case .createToken: return []
        // Events and holds are not in the directory. The replica checks them once it has read the owner.
        case .addHold, .removeHold, .addCaseHold, .removeCaseHold, .erase, .eraseRecords,
            .eraseBatch, .look:
            return []
        // Operating the cluster has no reach.
        case .compact, .stopCompaction, .setRetention: return []
        }
    }

    private func objects(of change: DirectoryChange) -> [StoredObject] {
        switch change {
        case .createSubscription(let row): return [.subscription(row)]
        case .deleteSubscription(let id), .resetSubscription(let id, _, _), .pauseSink(let id, _),
            .changeSink(let id, _):
            return directory.subscription(id).map { [.subscription($0)] } ?? []
        case .monitor(let change): return objects(of: change)
        // A new key makes the secrets of all other targets unreadable.
        case .target(.update(_, isNewKey: true)): return [.clusterWide]
        case .target(let change): return [.target(uses: directory.targetUses[change.name] ?? [])]
        case .mail(.read(let id)):
            return directory.mail.notification(id).map { [.notification($0)] } ?? []
        case .mail: return [.clusterWide]
        // The permission for these is checked in the application that they change.
        case .createRole, .updateRole, .deleteRole, .renameApplication, .updateApplication:
            return []
        // Applications share their users, so Granting.swift checks these role by role.
        case .createUser, .updateUser, .deleteUser, .registerClient, .deleteSession,
            .createApplication, .deleteApplication:
            return []
        // Operating the cluster has no reach.
        case .deployService, .deployRoute, .notify, .recordReads, .setProvider, .setMailServer,
            .backup, .invitation:
            return []
        // No credential is the author of these.
        case .createSession, .signIn, .useSessions, .useSubscriptions, .leases, .knowOwners,
            .unsetDateOrders,
            .setClock, .setClockErrors:
            return []
        }
    }

    private func objects(of change: MonitorChange) -> [StoredObject] {
        func stored(_ name: String) -> [StoredObject] {
            directory.monitors.monitor(named: name).map { [.monitor($0.definition.rule)] } ?? []
        }
        switch change {
        case .create(let definition): return [.monitor(definition.rule)]
        case .update(let definition): return stored(definition.name) + [.monitor(definition.rule)]
        case .delete(let name), .mute(let name, _), .test(let name), .addQuietTime(let name, _),
            .removeQuietTime(let name, _), .unmute(let name, _):
            return stored(name)
        // Only the gateway knows which script a mark stands for.
        case .dismiss, .undismiss: return []
        }
    }
}
