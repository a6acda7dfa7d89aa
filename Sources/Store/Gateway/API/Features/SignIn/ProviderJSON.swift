import JSON

/// A JSON object from the provider: a discovery document, an answer, or a part of an ID token.
package struct ProviderJSON: Sendable {
    /// Bytes of a response of the sign-in provider. A longer one is refused.
    package static let byteLimit: Int = 262_144
    /// JSON values in a response of the sign-in provider. More are refused.
    private static let valueLimit: Int = 20_000

    /// The errors of a token endpoint (RFC 6749 section 5.2), and what they mean here.
    static let errors: [String: String] = [
        "invalid_client":
            "the client id or the client secret is wrong, or the client is registered "
            + "for another auth_method (client_secret_basic or client_secret_post)",
        "invalid_grant": "the code is used, too old, or of another sign-in",
        "invalid_request": "it does not accept the request",
        "invalid_scope": "it does not accept the scopes",
        "unauthorized_client": "the client's secret is wrong, or it may not use the code flow",
        "unsupported_grant_type": "it does not offer the code flow",
    ]

    /// The errors that refuse Daybook as a client, whichever code it brings.
    static let clientErrors: Set<String> = [
        "invalid_client", "unauthorized_client", "unsupported_grant_type",
    ]

    private let bytes: [UInt8]
    private let document: JSONDocument
    private let members: [String: Int]

    /// `name` is what a message calls it.
    package init(_ bytes: [UInt8], name: String) throws(ProviderProblem) {
        var document = JSONDocument(valueLimit: Self.valueLimit)
        guard bytes.count <= Self.byteLimit, (try? document.parse(bytes.span)) != nil,
            document.kind(document.root) == .object
        else {
            throw ProviderProblem(
                "The \(name) is no JSON object of at most \(Self.byteLimit) bytes and "
                    + "\(Self.valueLimit) values.")
        }
        self.bytes = bytes
        self.document = document
        members = Self.members(of: document.root, in: document, bytes)
    }

    /// Those that are not null.
    private static func members(
        of object: Int, in document: JSONDocument, _ bytes: [UInt8]
    ) -> [String: Int] {
        var members: [String: Int] = [:]
        var next = document.firstChild(of: object)
        while let name = next {
            let value = document.value(of: name)
            if document.kind(value) != .null, let text = document.string(name, from: bytes.span) {
                members[text] = value
            }
            next = document.nextName(after: name, in: object)
        }
        return members
    }

    var names: [String] { members.keys.sorted() }

    func has(_ name: String) -> Bool { members[name] != nil }

    /// nil unless the member is a string.
    func text(_ name: String) -> String? {
        members[name].flatMap { document.string($0, from: bytes.span) }
    }

    /// A string, or the strings in an array.
    func texts(_ name: String) -> [String] { members[name].map(texts(of:)) ?? [] }

    private func texts(of node: Int) -> [String] {
        guard document.kind(node) == .array else {
            return document.string(node, from: bytes.span).map { [$0] } ?? []
        }
        var texts: [String] = []
        var next = document.firstChild(of: node)
        while let element = next {
            if let text = document.string(element, from: bytes.span) { texts.append(text) }
            next = document.next(after: element, in: node)
        }
        return texts
    }

    /// nil unless the member is a finite number.
    func number(_ name: String) -> Double? {
        guard let node = members[name], document.kind(node) == .number else { return nil }
        let number = Double(String(decoding: bytes[document[node].range], as: UTF8.self))
        return number?.isFinite == true ? number : nil
    }

    /// Some providers write `true` and `false` as strings.
    func flag(_ name: String) -> Bool? {
        members[name].flatMap(document.boolean) ?? text(name).flatMap { Bool($0.lowercased()) }
    }

    /// The strings of a member, or of a path such as `realm_access.roles`; nil if there is neither.
    /// Names may have dots themselves, so the longest name counts at each level.
    func texts(at path: String) -> [String]? {
        var (members, rest) = (
            members, path.split(separator: ".", omittingEmptySubsequences: false)
        )
        while true {
            let found = rest.indices.reversed().lazy.compactMap { [members, rest] last in
                members[rest[...last].joined(separator: ".")].map { (last, $0) }
            }
            guard let (last, node) = found.first else { return nil }
            rest.removeFirst(last + 1)
            if rest.isEmpty { return texts(of: node) }
            guard document.kind(node) == .object else { return nil }
            members = Self.members(of: node, in: document, bytes)
        }
    }

    /// The member's JSON as it came.
    func raw(_ name: String) -> [UInt8]? { members[name].map { Array(bytes[document[$0].range]) } }
}
