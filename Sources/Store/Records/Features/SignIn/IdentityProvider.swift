package import Bytes
package import Crypto

/// A value of the provider's claim, and a role that it gives.
package struct RoleMapping: Equatable, Sendable {
    package let value: String
    package let role: RoleAssignment

    package init(value: String, role: RoleAssignment) {
        self.value = value
        self.role = role
    }

    /// Values are compared as bytes, as at a sign-in.
    package static func == (left: RoleMapping, right: RoleMapping) -> Bool {
        left.role == right.role && left.value.utf8.elementsEqual(right.value.utf8)
    }
}

/// How the client's secret goes to the token endpoint. The number is stored.
package enum ClientAuthentication: UInt8, CaseIterable, Sendable {
    /// The client uses HTTP Basic, unless the discovery document offers only the form.
    case automatic = 0
    case basic = 1
    case post = 2

    package var name: String {
        switch self {
        case .automatic: "auto"
        case .basic: "client_secret_basic"
        case .post: "client_secret_post"
        }
    }
}

/// The OpenID Connect provider at which users sign in. From `LogRules.v5` on.
package struct IdentityProvider: Equatable, Sendable {
    package static let sessionHourRange: ClosedRange<Int> = 1...168
    package static let mappingLimit: Int = 500
    /// The size limit of all settings as they are stored.
    package static let byteLimit: Int = 64 * 1_024
    /// Days for which users' links are carried over to a new sign-in provider. After that, an administrator
    /// links each user.
    package static let carryDays: Int = 14
    /// The link of a user who has not signed in for more days is not carried over.
    package static let carriedAbsenceDays: Int = 30

    package let issuer: String
    package let clientID: String
    package var secret: EncryptedSecret
    package var authentication: ClientAuthentication = .automatic
    package var redirectURI: String = ""
    package var scopes: [String] = []
    /// The claim whose values `mapping` names.
    package var claim: String = ""
    package var mapping: [RoleMapping] = []
    /// The one record of new users.
    package var record: PersonRecords = .employee
    package var sessionHours: Int = 12
    /// Whether others than cluster administrators may log in by password.
    package var allowsPasswords: Bool = true
    /// The provider's name on the login page.
    package var label: String = ""
    /// Whether `email_verified: false` is accepted. From `LogRules.v6` on.
    package var acceptsUnverifiedAddresses: Bool = false
    /// The time of the order to carry links over to new accounts. From `LogRules.v6` on.
    package var carriesLinksSince: Timestamp?

    package var carriesLinksUntil: Timestamp? {
        carriesLinksSince?.advanced(byMicroseconds: Self.carryDays * 86_400_000_000)
    }

    package init(issuer: String, clientID: String, secret: EncryptedSecret) {
        self.issuer = issuer
        self.clientID = clientID
        self.secret = secret
    }

    /// A client secret that opens only for this issuer. `random`: as for `EncryptedSecret`.
    package static func encrypt(
        _ secret: String, issuer: String, key: SecretKey, random: [UInt8]
    ) -> EncryptedSecret {
        EncryptedSecret(secret, label: secretLabel(issuer), key: key, random: random)
    }

    /// nil if it cannot be read with this key.
    package func clientSecret(key: SecretKey?) -> String? {
        key.flatMap { secret.text(label: Self.secretLabel(issuer), key: $0) }
    }

    private static func secretLabel(_ issuer: String) -> String { "provider \(issuer)" }

    /// The roles that these values of the claim give, in ascending order. Values are compared as bytes.
    package func roles(for values: [String]) -> [RoleAssignment] {
        let present = Set(values.map { Array($0.utf8) })
        return Set(mapping.filter { present.contains(Array($0.value.utf8)) }.map(\.role))
            .sorted { ($0.application, $0.role) < ($1.application, $1.role) }
    }

    /// The values that give a role, each once.
    package func mappedValues(among values: [String]) -> [String] {
        var present = Set(values.map { Array($0.utf8) })
        return mapping.map(\.value).filter { present.remove(Array($0.utf8)) != nil }
    }

    package var isWithinLimits: Bool {
        guard Self.sessionHourRange.contains(sessionHours), mapping.count <= Self.mappingLimit,
            !issuer.isEmpty, record.slugs.count == 1
        else { return false }
        var bytes: [UInt8] = []
        append(to: &bytes)
        return bytes.count <= Self.byteLimit
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        issuer = try cursor.text(bytes)
        clientID = try cursor.text(bytes)
        redirectURI = try cursor.text(bytes)
        claim = try cursor.text(bytes)
        label = try cursor.text(bytes)
        secret = try EncryptedSecret(&cursor, bytes)
        scopes = try cursor.texts(bytes)
        let values = try cursor.texts(bytes)
        let roles = try cursor.roles(bytes)
        guard values.count == roles.count else { throw ByteDefect(offset: cursor.offset) }
        mapping = zip(values, roles).map(RoleMapping.init)
        record = try cursor.records(bytes)
        sessionHours = Int(try cursor.integer(bytes, as: UInt8.self))
        let flags: UInt8 = try cursor.integer(bytes)
        guard flags < 8 else { throw ByteDefect(offset: cursor.offset - 1) }
        (allowsPasswords, acceptsUnverifiedAddresses) = (flags & 1 != 0, flags & 2 != 0)
        guard let method = ClientAuthentication(rawValue: try cursor.integer(bytes)) else {
            throw ByteDefect(offset: cursor.offset - 1)
        }
        authentication = method
        guard flags & 4 != 0 else { return }
        let since: Int64 = try cursor.integer(bytes)
        guard (0..<1 << 62).contains(since) else { throw ByteDefect(offset: cursor.offset - 8) }
        carriesLinksSince = Timestamp(microseconds: since)
    }

    package func append(to bytes: inout [UInt8]) {
        for text in [issuer, clientID, redirectURI, claim, label] { bytes.append(counted: text) }
        secret.append(to: &bytes)
        bytes.append(texts: scopes)
        bytes.append(texts: mapping.map(\.value))
        bytes.append(roles: mapping.map(\.role))
        var flags: UInt8 = allowsPasswords ? 1 : 0
        if acceptsUnverifiedAddresses { flags |= 2 }
        if carriesLinksSince != nil { flags |= 4 }
        bytes += [record.rawValue, UInt8(clamping: sessionHours), flags, authentication.rawValue]
        if let carriesLinksSince { bytes.append(littleEndian: carriesLinksSince.microseconds) }
    }
}
