package import Bytes

// The encoding of a command's reach, cluster administrators and makers. It follows the command as
// releases before `LogRules.v3` wrote it, whose kind has `accessMark` then. A command that says nothing
// of the kind is written as ever.

extension UserChange {
    /// `administersCluster` as 0, 1 or 2 (stays), plus 4 to set `hasAssignedRolesOnly` or 8 to clear it,
    /// plus 16 if `identity` follows.
    fileprivate var standingByte: UInt8 {
        let administers: UInt8 = administersCluster.map { $0 ? 1 : 0 } ?? 2
        let assigned: UInt8 = hasAssignedRolesOnly.map { $0 ? 4 : 8 } ?? 0
        return administers + assigned + (identity == nil ? 0 : 16)
    }

    fileprivate mutating func readStanding(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        let byte: UInt8 = try cursor.integer(bytes)
        administersCluster = byte & 2 == 0 ? byte & 1 == 1 : nil
        hasAssignedRolesOnly = byte & 12 == 0 ? nil : byte & 4 != 0
        if byte & 16 != 0 { identity = try ProviderIdentity(&cursor, bytes) }
        guard byte == standingByte, byte != 2 else { throw ByteDefect(offset: cursor.offset - 1) }
    }
}

extension DirectoryCommand.Change {
    /// Set in the kind of a command with such a part.
    static let accessMark: UInt8 = 0x80

    /// Whether the command says anything that rules before `LogRules.v3` do not know.
    package var hasAccess: Bool {
        switch self {
        case .createToken(let row): row.reach != .all || !row.maker.isEmpty
        case .directory(.createUser(let row)): !row.standing.isEmpty
        case .directory(.updateUser(let change)):
            change.administersCluster != nil || change.hasAssignedRolesOnly != nil
                || change.identity != nil
        case .directory(.createApplication(_, _, let roles, _)): roles != nil
        case .directory(.createRole(let row)): row.reach != .all
        case .directory(.updateRole(_, _, _, let reach)): reach != nil
        default: false
        }
    }

    mutating func readAccess(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        switch self {
        case .createToken(var row):
            try row.readAccess(&cursor, bytes)
            self = .createToken(row)
        case .directory(.createUser(var row)):
            row.standing = try UserRow.Standing(&cursor, bytes)
            self = .directory(.createUser(row))
        case .directory(.updateUser(var change)):
            try change.readStanding(&cursor, bytes)
            self = .directory(.updateUser(change))
        case .directory(.createApplication(let slug, let name, _, _)):
            var roles: [RoleRow] = []
            for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
                var row = try RoleRow(&cursor, bytes)
                try row.readAccess(&cursor, bytes)
                roles.append(row)
            }
            self = .directory(
                .createApplication(
                    slug: slug, name: name, roles: roles,
                    times: try TimeConventions(&cursor, bytes)))
        case .directory(.createRole(var row)):
            row.reach = try Reach(&cursor, bytes)
            self = .directory(.createRole(row))
        case .directory(.updateRole(let role, let name, let permissions, _)):
            self = .directory(
                .updateRole(
                    role, name: name, permissions: permissions,
                    reach: try Reach(&cursor, bytes)))
        default: throw ByteDefect(offset: cursor.offset)
        }
    }

    func appendAccess(to bytes: inout [UInt8]) {
        switch self {
        case .createToken(let row): row.appendAccess(to: &bytes)
        case .directory(.createUser(let row)): bytes.append(row.standing.rawValue)
        case .directory(.updateUser(let change)):
            bytes.append(change.standingByte)
            change.identity?.append(to: &bytes)
        case .directory(.createApplication(_, _, let roles, let times)):
            bytes.append(littleEndian: UInt32(roles?.count ?? 0))
            for role in roles ?? [] {
                role.append(to: &bytes)
                role.appendAccess(to: &bytes)
            }
            times.append(to: &bytes)
        case .directory(.createRole(let row)): bytes.append(row.reach.rawValue)
        case .directory(.updateRole(_, _, _, let reach)):
            bytes.append((reach ?? .all).rawValue)
        default: preconditionFailure("\(self) says nothing of access")
        }
    }
}

extension RoleRow {
    /// One byte: the reach, plus 2 if it `isAssignedOnly`.
    package mutating func readAccess(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        let byte: UInt8 = try cursor.integer(bytes)
        guard let stored = Reach(rawValue: byte & ~2) else {
            throw ByteDefect(offset: cursor.offset - 1)
        }
        (reach, isAssignedOnly) = (stored, byte & 2 != 0)
    }

    package func appendAccess(to bytes: inout [UInt8]) {
        bytes.append(reach.rawValue | (isAssignedOnly ? 2 : 0))
    }
}

extension TokenRow {
    package mutating func readAccess(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        reach = try Reach(&cursor, bytes)
        maker = try cursor.text(bytes)
    }

    package func appendAccess(to bytes: inout [UInt8]) {
        bytes.append(reach.rawValue)
        bytes.append(counted: maker)
    }
}
