import Bytes
import JSON
import Ledger
import Records

// The indexes of what the directory holds: searched, filtered, sorted and cut into pages here, for all
// of it is in memory.

/// A row of such an index.
struct IndexedRow {
    /// What may be searched, filtered by and sorted by; the first names the row.
    let attributes: [(name: String, value: String)]
    let object: [UInt8]

    func value(_ name: String) -> String? { attributes.first { $0.name == name }?.value }
}

extension GatewayCore {
    mutating func admitDirectoryIndex(
        _ route: Route, _ credential: Credential, _ bytes: Span<UInt8>, requestID: String
    ) throws(Refusal) -> Admission {
        let names = Self.attributes(route.action)
        beginFaults()
        let request = indexRequest(route, bytes, sorts: names, attributes: names)
        let filters = request.filters.map { $0.split(ascii: ":", maxSplits: 1) }
        if filters.contains(where: { $0.count != 2 || !names.contains($0[0]) }) {
            fault(
                .filters, .unrecognized,
                "ATTRIBUTE:VALUE with one of \(names.joined(separator: ", "))")
        }
        let cursor = request.after.map { String(decoding: $0, as: UTF8.self) }
        if let cursor, !cursor.hasPrefix("d/") {
            fault(.pageAfter, .unrecognized, Self.cursorDetail)
        }
        try judgeFaults(inOrderOf: route)
        let text = request.term.isEmpty ? nil : TextCondition(term: request.term, in: .all)
        var found = rows(route.action, credential.authority).filter { row in
            (text.map { Self.matches(row, $0, in: request.attributes) } ?? true)
                && filters.allSatisfy { filter in
                    let values = row.value(filter[0])?.split(ascii: ",") ?? []
                    return values.contains { $0.hasSameBytes(as: filter[1]) }
                }
        }
        if let name = request.sortBy {
            let isUp = request.order != .desc
            found.sort { left, right in
                let (low, high) = (left.value(name) ?? "", right.value(name) ?? "")
                return isUp ? low < high : high < low
            }
        } else if request.order == .desc {
            found.reverse()
        }
        let first = Self.place(cursor, in: found) ?? request.skipped
        let page = found[min(first, found.count)..<min(first + request.size, found.count)]
        let object = Self.page(
            page, of: found.count, request, names: names,
            next: page.endIndex < found.count ? page.last?.attributes[0].value : nil)
        return .answer(
            self.found(object, views(credential), isPackable: true, requestID: requestID))
    }

    /// Where the page behind a cursor begins.
    private static func place(_ cursor: String?, in rows: [IndexedRow]) -> Int? {
        guard let name = cursor?.dropFirst(2) else { return nil }
        let place = rows.firstIndex { $0.attributes[0].value == name }
        return place.map { $0 + 1 } ?? rows.count
    }

    private static func page(
        _ rows: ArraySlice<IndexedRow>, of count: Int, _ request: IndexRequest, names: [String],
        next: String?
    ) -> [UInt8] {
        var output: [UInt8] = []
        var object = JSONObjectWriter(to: &output)
        object.name("results", to: &output)
        var array = JSONArrayWriter(to: &output)
        for row in rows {
            array.element(to: &output)
            if request.view == .full {
                output.append(contentsOf: row.object)
            } else {
                var summary = JSONObjectWriter(to: &output)
                summary.name(row.attributes[0].name, to: &output)
                JSONWriter.append(row.attributes[0].value, to: &output)
                summary.close(to: &output)
            }
        }
        array.close(to: &output)
        if request.wantsCount { object.member("count", UInt64(count), to: &output) }
        if let next {
            object.member(
                "next", Base64.encode(Array("d/\(next)".utf8), alphabet: .urlSafe), to: &output)
        }
        object.close(to: &output)
        return output
    }

    private static func matches(
        _ row: IndexedRow, _ text: TextCondition, in attributes: [String]?
    ) -> Bool {
        row.attributes.contains { name, value in
            (attributes?.contains(name) ?? true) && text.isFound(in: Array(value.utf8))
        }
    }

    // MARK: Rows

    private static func attributes(_ action: RouteAction) -> [String] {
        switch action {
        case .indexTokens: ["id", "application", "name", "kind", "created_at", "state"]
        case .indexSessions: ["id", "user_id", "application", "created_at", "used_at"]
        case .indexUsers:
            [
                "id", "email", "first_name", "last_name", "company_name", "records", "roles",
                "created_at", "updated_at",
            ]
        case .indexApplications: ["slug", "name"]
        case .indexRoles: ["role", "application", "slug", "name"]
        case .indexServices: ["service", "deployed"]
        case .indexRoutes: ["route", "deployed"]
        case .indexNotifications: MailRow.attributes
        default: preconditionFailure("\(action) is no index of the directory")
        }
    }

    /// What the index has for this reader: an application's administrator sees what is the application's,
    /// and people their own sessions.
    private func rows(_ action: RouteAction, _ reader: Authority) -> [IndexedRow] {
        let directory = directory ?? Directory()
        switch action {
        case .indexTokens:
            let scope = scope(reader, "tokens")
            return directory.tokens.filter { scope.sees($0.application) }.map(Self.row)
        case .indexSessions:
            let seesAll = reader.mayAdminister && reader.permits("sessions", "index")
            return directory.sessions.filter { seesAll || $0.user == reader.user }.map(row)
        case .indexUsers:
            let scope = scope(reader, "users")
            return directory.users.filter { scope.sees($0, in: directory) }.map(Self.row)
        case .indexApplications:
            return directory.applications.map { application in
                Self.row([("slug", application.slug), ("name", application.name)]) {
                    DirectoryRow.append(application, to: &$0)
                }
            }
        case .indexRoles:
            let scope = scope(reader, "roles")
            return directory.roles.filter { scope.sees($0.application) }.map { role in
                Self.row([
                    ("role", "\(role.application)/\(role.slug)"),
                    ("application", role.application), ("slug", role.slug), ("name", role.name),
                ]) { DirectoryRow.append(role, to: &$0) }
            }
        case .indexServices:
            return RouteTable.services.map {
                Self.row("service", $0, isDeployed: !directory.withdrawnServices.contains($0))
            }
        case .indexNotifications:
            return directory.mail.notifications.map(directory.mail.shown).map(MailRow.row)
        default:
            return RouteTable.names.map {
                Self.row("route", $0, isDeployed: !directory.withdrawnRoutes.contains($0))
            }
        }
    }

    private static func row(
        _ attributes: [(name: String, value: String)], _ write: (inout [UInt8]) -> Void
    ) -> IndexedRow {
        var object: [UInt8] = []
        write(&object)
        return IndexedRow(attributes: attributes, object: object)
    }

    private static func row(_ name: String, _ value: String, isDeployed: Bool) -> IndexedRow {
        row([(name, value), ("deployed", "\(isDeployed)")]) {
            DirectoryRow.append(name, value, isDeployed: isDeployed, to: &$0)
        }
    }

    private static func row(_ token: TokenRow) -> IndexedRow {
        row([
            ("id", token.id.description), ("application", token.application), ("name", token.name),
            ("kind", token.kind.slug), ("created_at", RFC3339.text(token.createdAt)),
            ("state", token.revokedAt == nil ? "active" : "revoked"),
        ]) { appendToken(token, to: &$0) }
    }

    private static func row(_ user: UserRow) -> IndexedRow {
        row([
            ("id", user.id.description), ("email", user.email), ("first_name", user.firstName),
            ("last_name", user.lastName), ("company_name", user.companyName),
            ("records", user.records.slugs.joined(separator: ",")),
            (
                "roles",
                user.roles.map { "\($0.application)/\($0.role)" }.joined(separator: ",")
            ),
            ("created_at", RFC3339.text(user.createdAt)),
            ("updated_at", RFC3339.text(user.updatedAt)),
        ]) { DirectoryRow.append(user, to: &$0) }
    }

    private func row(_ session: SessionRow) -> IndexedRow {
        IndexedRow(
            attributes: [
                ("id", session.id.description), ("user_id", session.user.description),
                ("application", session.application),
                ("created_at", RFC3339.text(session.createdAt)),
                ("used_at", RFC3339.text(session.usedAt)),
            ],
            object: sessionObject(
                session, text: [], application: session.application, isFull: false))
    }
}
