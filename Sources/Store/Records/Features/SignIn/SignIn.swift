import Bytes

/// A provider's claims about a person.
package struct ProviderPerson: Equatable, Sendable {
    /// The claim `email_verified`. The number is stored.
    package enum Verification: UInt8, Sendable {
        case unstated = 0
        case verified = 1
        case unverified = 2
    }

    /// Bytes of the longest address or name.
    package static let textBytes: Int = 1_024

    package let identity: ProviderIdentity
    package let email: String
    /// An empty name leaves the user's as it is.
    package let firstName: String
    package let lastName: String
    package var verification: Verification

    package init(
        identity: ProviderIdentity, email: String, firstName: String = "", lastName: String = "",
        verification: Verification = .unstated
    ) {
        self.identity = identity
        self.email = email
        self.firstName = firstName
        self.lastName = lastName
        self.verification = verification
    }

    package var isWithinLimits: Bool {
        (1...ProviderIdentity.subjectBytes).contains(identity.subjectText.count) && !email.isEmpty
            && [email, firstName, lastName].allSatisfy { $0.utf8.count <= Self.textBytes }
    }
}

/// That the provider vouched for somebody. It makes, links or updates the user, replaces the mapped
/// roles, and begins a session. From `LogRules.v5` on.
package struct SignIn: Equatable, Sendable {
    /// Why a linked user gets no session. The number is stored.
    package enum Denial: UInt8, Sendable {
        case noRole = 1
        case suspended = 2
    }

    package var person: ProviderPerson
    /// The mapped ones.
    package let roles: [RoleAssignment]
    /// It names the user, who may be new.
    package let session: SessionRow
    /// The `providerVersion` of the directory whose mapping gave the roles.
    package let providerVersion: UInt64
    /// The salt of the password that was proven for linking; otherwise empty.
    package var provenSalt: [UInt8]
    package var denial: Denial?
    /// The claim's values that gave the roles. From `LogRules.v6` on. Only a sign-in with them stores
    /// the person's verification, carries a link over, and lets a cluster administrator keep the password.
    package var values: [String]?

    /// The bit in the denial's byte that says that values and verification follow.
    private static let valuesMark: UInt8 = 0x80

    package init(
        _ person: ProviderPerson, roles: [RoleAssignment], session: SessionRow,
        providerVersion: UInt64, provenSalt: [UInt8]
    ) {
        self.person = person
        self.roles = roles
        self.session = session
        self.providerVersion = providerVersion
        self.provenSalt = provenSalt
    }

    /// The application of its record: none for somebody who has no mapped role anywhere.
    package var concerned: String { roles.isEmpty ? "" : session.application }

    /// Its administrative record, to which the leader adds what changes. Empty if it is too long.
    package var record: [UInt8] {
        let reason = denial.map { $0 == .noRole ? "no-role" : "suspended" }
        let members = #""user":"\#(session.user)""# + (reason.map { #","reason":"\#($0)""# } ?? "")
        return RecordEncoder.administration(
            action: denial == nil ? "sessions/create_sso" : "sessions/refuse_sso",
            subject: session.user.description, details: Array("{\(members)}".utf8),
            application: concerned, writtenBy: Writer.text(session.id, user: session.user)
        ) ?? []
    }

    /// The same without identity, address, names, groups and salt.
    var redacted: SignIn {
        var copy = self
        copy.person = ProviderPerson(identity: ProviderIdentity(issuer: "", subject: ""), email: "")
        copy.provenSalt = []
        copy.values = nil
        return copy
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        person = ProviderPerson(
            identity: try ProviderIdentity(&cursor, bytes), email: try cursor.text(bytes),
            firstName: try cursor.text(bytes), lastName: try cursor.text(bytes))
        roles = try cursor.roles(bytes)
        session = try SessionRow(&cursor, bytes)
        providerVersion = try cursor.integer(bytes)
        provenSalt = bytes.copy(try cursor.counted(bytes))
        let byte: UInt8 = try cursor.integer(bytes)
        let number = byte & ~Self.valuesMark
        denial = Denial(rawValue: number)
        guard number == 0 || denial != nil else { throw ByteDefect(offset: cursor.offset - 1) }
        guard byte != number else { return }
        values = try cursor.texts(bytes)
        guard let verification = ProviderPerson.Verification(rawValue: try cursor.integer(bytes))
        else { throw ByteDefect(offset: cursor.offset - 1) }
        person.verification = verification
    }

    func append(to bytes: inout [UInt8]) {
        person.identity.append(to: &bytes)
        for text in [person.email, person.firstName, person.lastName] {
            bytes.append(counted: text)
        }
        bytes.append(roles: roles)
        session.append(to: &bytes)
        bytes.append(littleEndian: providerVersion)
        bytes.append(counted: provenSalt)
        let number = denial?.rawValue ?? 0
        guard let values else { return bytes.append(number) }
        bytes.append(number | Self.valuesMark)
        bytes.append(texts: values)
        bytes.append(person.verification.rawValue)
    }
}
