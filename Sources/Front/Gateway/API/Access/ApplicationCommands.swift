import Bytes
import JSON
import Ledger
import Records

// The administration of applications.

extension GatewayCore {
    mutating func admitApplication(
        _ route: Route, _ credential: Credential, _ bytes: Span<UInt8>, _ request: Identifier,
        requestID: String
    ) throws(Refusal) -> Admission {
        beginFaults()
        let slug = slug(route)
        if route.action != .createApplication, let slug, directory?.application(slug) == nil {
            fault(.slug, .unknownID, "no such application")
        }
        let known = slug ?? ""
        let change: DirectoryChange
        switch route.action {
        case .createApplication: change = creation(of: known, route, credential.authority, bytes)
        case .updateApplication: change = self.change(of: known, route)
        case .deleteApplication: change = .deleteApplication(slug: known)
        default:
            reading.readViews(set)
            try judgeFaults()
            var object: [UInt8] = []
            if let row = directory?.application(known) { DirectoryRow.append(row, to: &object) }
            return .answer(found(object, views(credential), requestID: requestID))
        }
        reading.readViews(set)
        try judgeFaults()
        return .command(
            CommandAdmission(
                command: DirectoryCommand(
                    request: request, author: credential.id, change: .directory(change)),
                record: administration(route.label, known, details(of: change), credential),
                reveal: route.action == .deleteApplication ? .nothing : .application(known),
                surface: .compatible, views: views(credential)))
    }

    private mutating func creation(
        of slug: String, _ route: Route, _ maker: Authority, _ bytes: Span<UInt8>
    ) -> DirectoryChange {
        let name = text(.name, of: route) ?? slug
        let roles = firstRoles(of: slug, maker, bytes)
        var times = TimeConventions()
        times.timeZone = timeZone(route) ?? times.timeZone
        times.dateOrder = dateOrder(route) ?? times.dateOrder
        return .createApplication(slug: slug, name: name, roles: roles, times: times)
    }

    private mutating func change(of slug: String, _ route: Route) -> DirectoryChange {
        var change = ApplicationChange(slug: slug)
        change.name = text(.name, of: route)
        change.timeZone = timeZone(route)
        change.dateOrder = dateOrder(route)
        let settings = [ParameterName.timeZone, .dateOrder]
        guard settings.allSatisfy({ set[$0] == .absent || set.isEmpty($0) }) else {
            return .updateApplication(change)
        }
        if set[.name] == .absent { fault(.name, .missing, "the new name, time_zone or date_order") }
        // As logs with older rules know it.
        return .renameApplication(slug: slug, name: change.name ?? slug)
    }

    // MARK: Settings

    private mutating func timeZone(_ route: Route) -> String? {
        guard let name = text(.timeZone, of: route) else { return nil }
        judgeRules(.timeZone)
        guard knowsOwners else { return nil }
        if TimeConventions.canBeZone(name), zones.contains(name) { return name }
        let hint =
            zones.nearest(to: name).map { "perhaps \($0)" }
            ?? "a name of the tz database, such as Europe/Vienna"
        fault(.timeZone, .unrecognized, "no time zone that this gateway knows: \(hint)")
        return nil
    }

    private mutating func dateOrder(_ route: Route) -> TimeConventions.DateOrder? {
        guard let slug = text(.dateOrder, of: route) else { return nil }
        judgeRules(.dateOrder)
        let orders = TimeConventions.DateOrder.allCases
        if let order = orders.first(where: { $0.slug == slug }) { return order }
        fault(.dateOrder, .unrecognized, orders.map(\.slug).joined(separator: ", "))
        return nil
    }

    /// What the change does, for its administrative event: each setting with its old and new value.
    private func details(of change: DirectoryChange) -> [UInt8] {
        var details: [UInt8] = []
        var object = JSONObjectWriter(to: &details)
        func member(_ name: StaticString, _ old: String?, _ new: String?) {
            guard let new else { return }
            object.name(name, to: &details)
            var values = JSONObjectWriter(to: &details)
            if let old { values.member("from", old, to: &details) }
            values.member("to", new, to: &details)
            values.close(to: &details)
        }
        switch change {
        case .createApplication(_, let name, _, let times):
            member("name", nil, name)
            member("time_zone", nil, times.timeZone)
            member("date_order", nil, times.dateOrder.slug)
        case .renameApplication(let slug, let name):
            member("name", directory?.application(slug)?.name, name)
        case .updateApplication(let change):
            let row = directory?.application(change.slug)
            member("name", row?.name, change.name)
            member("time_zone", row?.times.timeZone, change.timeZone)
            member("date_order", row?.times.dateOrder.slug, change.dateOrder?.slug)
        default: break
        }
        object.close(to: &details)
        return details
    }

    // MARK: Roles

    /// The roles that a new application begins with: those of the first ones that are named, less
    /// what their maker lacks. nil where the log's rules know no reach.
    private mutating func firstRoles(
        of application: String, _ maker: Authority, _ bytes: Span<UInt8>
    ) -> [RoleRow]? {
        let names = texts(.roles, bytes)
        guard knowsOwners else {
            if names != nil { judgeRules(.roles) }
            return nil
        }
        let first = Directory.rolesWithReach(of: application)
        if let names, !names.allSatisfy({ name in first.contains { $0.slug == name } }) {
            fault(.roles, .unknownID, first.map(\.slug).joined(separator: ", "))
        }
        return first.filter { names?.contains($0.slug) ?? true }.map { role in
            var role = role
            role.permissions.removeAll { !maker.mayGrant($0) }
            return role
        }
    }
}
