import Crypto
import HTTPWire
import JSON
import Ledger
import Records

/// The body of `PUT /v1/sso`. Members that are left out keep their stored values.
struct ProviderRequest {
    static let parameters: [RouteParameter] = [
        .optional(.issuer, url), .optional(.clientID, .name),
        .optional(.clientSecret, .text(4_096, isName: true)), .optional(.redirectURI, url),
        .optional(.scopes, .texts), .optional(.claim, .name), .optional(.mapping, .values),
        .optional(.record, .slug), .optional(.sessionHours, .integer), .optional(.passwords, .flag),
        .optional(.label, .slug), .optional(.authMethod, .slug),
        .optional(.acceptUnverifiedAddresses, .flag), .optional(.carryLinks, .flag),
    ]

    private static let url: RouteParameter.Kind = .text(2_048, isName: true)
    private static let valueBytes: Int = 1_024

    private let storedSecret: EncryptedSecret?
    private let newSecret: String?
    private let issuer: String
    private let clientID: String
    private let redirectURI: String
    private let scopes: [String]
    private let claim: String
    private let mapping: [RoleMapping]
    private let record: PersonRecords?
    private let sessionHours: Int?
    private let allowsPasswords: Bool
    private let label: String
    private let authentication: ClientAuthentication
    private let acceptsUnverifiedAddresses: Bool
    private let carriesLinksSince: Timestamp?

    var hasNewSecret: Bool { newSecret != nil }

    init(
        _ reader: inout ParameterReader, _ bytes: Span<UInt8>, at now: Timestamp,
        _ state: GatewayState
    )
        throws(Refusal)
    {
        let old = state.directory?.provider
        issuer = Self.needed(.issuer, or: old?.issuer, &reader)
        if !issuer.isEmpty, let problem = ProviderMetadata.problem(ofIssuer: issuer) {
            reader.fault(.issuer, .notAllowed, problem)
        }
        clientID = Self.needed(.clientID, or: old?.clientID, &reader)
        storedSecret = old?.issuer == issuer ? old?.secret : nil
        newSecret =
            storedSecret == nil
            ? Self.needed(.clientSecret, or: nil, &reader) : reader.text(.clientSecret)
        redirectURI = Self.needed(.redirectURI, or: old?.redirectURI, &reader)
        if !redirectURI.isEmpty, !Self.isRedirect(redirectURI) {
            let detail = "the console's https:// address without a fragment; http:// on loopback"
            reader.fault(.redirectURI, .notAllowed, detail)
        }
        scopes = Self.scopes(&reader, bytes) ?? old?.scopes ?? ["openid", "email", "profile"]
        claim = reader.text(.claim) ?? old?.claim ?? "groups"
        mapping = Self.mapping(&reader, bytes, state) ?? old?.mapping ?? []
        record = Self.record(&reader) ?? old?.record
        let hours = 1...Int64(IdentityProvider.sessionHourRange.upperBound)
        sessionHours =
            reader.number(.sessionHours, in: hours, bytes).map { Int($0) } ?? old?.sessionHours
        allowsPasswords = reader.flag(.passwords) ?? old?.allowsPasswords ?? true
        label = reader.set.isEmpty(.label) ? "" : reader.text(.label) ?? old?.label ?? ""
        authentication = Self.authentication(&reader) ?? old?.authentication ?? .automatic
        acceptsUnverifiedAddresses =
            reader.flag(.acceptUnverifiedAddresses) ?? old?.acceptsUnverifiedAddresses ?? false
        if let carries = reader.flag(.carryLinks) {
            carriesLinksSince = carries ? now : nil
        } else {
            // The order trusts one issuer's addresses.
            carriesLinksSince = old?.issuer == issuer ? old?.carriesLinksSince : nil
        }
        try reader.validateInDeclaredOrder()
    }

    /// nil if there is a new secret, and no key for it.
    func provider(key: SecretKey?, random: [UInt8]) throws(Refusal) -> IdentityProvider? {
        var secret = storedSecret
        if let newSecret {
            secret = key.map {
                IdentityProvider.encrypt(newSecret, issuer: issuer, key: $0, random: random)
            }
        }
        guard let secret else { return nil }
        var provider = IdentityProvider(issuer: issuer, clientID: clientID, secret: secret)
        (provider.redirectURI, provider.scopes, provider.label) = (redirectURI, scopes, label)
        (provider.claim, provider.mapping) = (claim, mapping)
        provider.record = record ?? provider.record
        provider.sessionHours = sessionHours ?? provider.sessionHours
        (provider.allowsPasswords, provider.authentication) = (allowsPasswords, authentication)
        provider.acceptsUnverifiedAddresses = acceptsUnverifiedAddresses
        provider.carriesLinksSince = carriesLinksSince
        guard provider.isWithinLimits else {
            let detail = "\(IdentityProvider.byteLimit) bytes for all settings at most"
            throw Refusal.judging([ParameterFault("mapping", .tooLong, detail)])
        }
        return provider
    }

    /// A text that is required unless one is stored; empty after a fault.
    private static func needed(
        _ name: ParameterName, or stored: String?, _ reader: inout ParameterReader
    ) -> String {
        let count = reader.faults.count
        if let text = reader.text(name) ?? stored { return text }
        if reader.faults.count == count { reader.fault(name, .missing, "a new provider needs it") }
        return ""
    }

    /// Codes must not cross a network unencrypted (RFC 9700, section 2.6).
    private static func isRedirect(_ text: String) -> Bool {
        guard let parts = URLParts(text), !parts.host.isEmpty, !parts.authority.contains("@"),
            text.utf8.allSatisfy({ (0x21...0x7E).contains($0) && $0 != UInt8(ascii: "#") })
        else { return false }
        return parts.scheme == "https"
            || parts.scheme == "http" && ["localhost", "127.0.0.1", "::1"].contains(parts.host)
    }

    /// With `openid`, without which the provider sends no ID token.
    private static func scopes(_ reader: inout ParameterReader, _ bytes: Span<UInt8>) -> [String]? {
        guard let texts = reader.texts(.scopes, bytes) else { return nil }
        let words = texts.flatMap { $0.split(separator: " ").map(String.init) }
        if !words.joined().utf8.allSatisfy({ (0x21...0x7E).contains($0) }) {
            reader.fault(.scopes, .notAllowed, "words of printable ASCII")
        }
        return words.contains("openid") ? words : ["openid"] + words
    }

    private static func record(_ reader: inout ParameterReader) -> PersonRecords? {
        guard let slug = reader.text(.record) else { return nil }
        let record = PersonRecords.all.first { $0.slug == slug }?.record
        if record == nil { reader.fault(.record, .unrecognized, "client, employee, liaison") }
        return record
    }

    private static func authentication(_ reader: inout ParameterReader) -> ClientAuthentication? {
        guard let name = reader.text(.authMethod) else { return nil }
        let all = ClientAuthentication.allCases
        if let method = all.first(where: { $0.name == name }) { return method }
        reader.fault(.authMethod, .unrecognized, all.map(\.name).joined(separator: ", "))
        return nil
    }

    private static func mapping(
        _ reader: inout ParameterReader, _ bytes: Span<UInt8>, _ state: GatewayState
    ) -> [RoleMapping]? {
        guard reader.set[.mapping] != .absent else { return nil }
        let form =
            "an array of up to \(IdentityProvider.mappingLimit) objects with application, role and "
            + "a value of 1 to \(valueBytes) bytes"
        let document = reader.set.document
        guard case .value(let array) = reader.set[.mapping], document.kind(array) == .array else {
            reader.fault(.mapping, .wrongType, form)
            return nil
        }
        var rows: [RoleMapping] = []
        var next = document.firstChild(of: array)
        while let node = next {
            next = document.next(after: node, in: array)
            guard let row = row(node, document, bytes), rows.count < IdentityProvider.mappingLimit
            else {
                reader.fault(.mapping, .wrongType, form)
                return nil
            }
            guard let role = role(named: row.role, &reader, state) else { return nil }
            rows.append(RoleMapping(value: row.value, role: role))
        }
        return rows
    }

    /// The role with this name, or else that of the level with this name; nil after a fault.
    private static func role(
        named name: RoleAssignment, _ reader: inout ParameterReader, _ state: GatewayState
    ) -> RoleAssignment? {
        let level = state.directory?.role(name) == nil ? AccessLevel(rawValue: name.role) : nil
        let role = RoleAssignment(application: name.application, role: level?.roleSlug ?? name.role)
        guard state.directory?.role(role) != nil else {
            let text = "\(name.application)/\(name.role)"
            reader.fault(.mapping, .unknownID, "no such role: \(text.prefix(130))")
            return nil
        }
        if let obstacle = level?.obstacle(in: role.application, state) {
            reader.fault(.mapping, .notAllowed, obstacle)
            return nil
        }
        return role
    }

    private static func row(_ node: Int, _ document: JSONDocument, _ bytes: Span<UInt8>)
        -> RoleMapping?
    {
        guard document.kind(node) == .object else { return nil }
        var members: [String: String] = [:]
        var next = document.firstChild(of: node)
        while let name = next {
            next = document.nextName(after: name, in: node)
            guard let key = document.string(name, from: bytes),
                let text = document.string(document.value(of: name), from: bytes)
            else { return nil }
            members[key] = text
        }
        guard members.count == 3, let value = members["value"],
            (1...valueBytes).contains(value.utf8.count),
            let application = members["application"], let role = members["role"]
        else { return nil }
        return RoleMapping(value: value, role: RoleAssignment(application: application, role: role))
    }
}
