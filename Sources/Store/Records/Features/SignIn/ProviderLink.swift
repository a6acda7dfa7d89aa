package import Bytes

/// A person's identity at a provider. It is compared as bytes, which strings are not.
package struct ProviderIdentity: Comparable, Hashable, Sendable {
    /// Bytes of the longest `sub` (OpenID Connect Core §2).
    package static let subjectBytes: Int = 255

    let issuerText: [UInt8]
    let subjectText: [UInt8]

    package init(issuer: String, subject: String) {
        (issuerText, subjectText) = (Array(issuer.utf8), Array(subject.utf8))
    }

    package var subject: String { String(decoding: subjectText, as: UTF8.self) }

    package func isOf(_ provider: IdentityProvider?) -> Bool {
        provider?.issuer.utf8.elementsEqual(issuerText) ?? false
    }

    package static func < (left: ProviderIdentity, right: ProviderIdentity) -> Bool {
        left.subjectText == right.subjectText
            ? left.issuerText.lexicographicallyPrecedes(right.issuerText)
            : left.subjectText.lexicographicallyPrecedes(right.subjectText)
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        self.init(issuer: try cursor.text(bytes), subject: try cursor.text(bytes))
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(counted: issuerText)
        bytes.append(counted: subjectText)
    }
}

/// The link from a user to a provider. From `LogRules.v5` on.
package struct ProviderLink: Equatable, Sendable {
    package let identity: ProviderIdentity
    /// Those that the mapping gave at the last sign-in.
    package var roles: [RoleAssignment]
    /// The time of the last sign-in that made a session.
    package var signedInAt: Timestamp
    /// The claim's values that gave a role at the last sign-in; nil if unknown. From `LogRules.v6` on.
    package var values: [String]?
    /// Whether the user's address is unverified, or may not be this account's. From `LogRules.v6` on.
    package var hasDoubtfulAddress: Bool = false

    package init(identity: ProviderIdentity, roles: [RoleAssignment], signedInAt: Timestamp) {
        self.identity = identity
        self.roles = roles
        self.signedInAt = signedInAt
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        identity = try ProviderIdentity(&cursor, bytes)
        roles = try cursor.roles(bytes)
        signedInAt = try cursor.optionalTime(bytes) ?? .absent
    }

    package func append(to bytes: inout [UInt8]) {
        identity.append(to: &bytes)
        bytes.append(roles: roles)
        bytes.append(littleEndian: signedInAt.microseconds)
    }
}

extension UserRow {
    /// Whether the user is linked, and has no password.
    package var needsProvider: Bool { link != nil && password == nil }

    package var mappedRoles: [RoleAssignment] { link?.roles ?? [] }

    /// Assigned and mapped roles, each once.
    package var givenRoles: [RoleAssignment] { roles + mappedRoles.filter { !roles.contains($0) } }

    /// The records that give the roles of their names.
    package var grantingRecords: PersonRecords {
        standing.contains(.assignedRolesOnly) ? [] : records
    }
}
