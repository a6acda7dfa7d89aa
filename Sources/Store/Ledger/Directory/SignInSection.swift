import Bytes
import Records

// The provider, users' links and the ends of their sessions, in state tables and on the way to gateways.

extension Directory {
    private static let signInTag: UInt8 = StateSection.signIn.rawValue

    func appendSignInSection(to bytes: inout [UInt8]) {
        let linked = linkedUsers
        guard provider != nil || !linked.isEmpty else { return }
        bytes += [Self.signInTag, provider == nil ? 0 : 1]
        provider?.append(to: &bytes)
        bytes.append(littleEndian: providerVersion)
        bytes.append(littleEndian: UInt32(linked.count))
        for user in linked {
            bytes.append(littleEndian: user.id.value)
            user.link?.append(to: &bytes)
            for row in sessionTable.rows(in: .user(user.id)) { bytes.append(optional: row.endsAt) }
        }
        let links = linked.compactMap(\.link)
        guard links.contains(where: { $0.values != nil || $0.hasDoubtfulAddress }) else { return }
        bytes.append(StateSection.linkClaims.rawValue)
        for link in links {
            bytes += [link.hasDoubtfulAddress ? 1 : 0, link.values == nil ? 0 : 1]
            if let values = link.values { bytes.append(texts: values) }
        }
    }

    mutating func readSignInSection(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        guard cursor.remaining > 0, bytes[cursor.offset] == Self.signInTag else { return }
        _ = try cursor.take(1)
        provider = try cursor.flag(bytes) ? try IdentityProvider(&cursor, bytes) : nil
        providerVersion = try cursor.integer(bytes)
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let id = UserID(try cursor.integer(bytes))
            guard user(id) != nil else { throw ByteDefect(offset: cursor.offset - 8) }
            let link = try ProviderLink(&cursor, bytes)
            userTable.update(id) { $0.link = link }
            for session in sessionTable.ids(in: .user(id)) {
                let end = try cursor.optionalTime(bytes)
                sessionTable.update(session) { $0.endsAt = end }
            }
        }
        rebuildSessionExpiries()
        try readLinkClaims(&cursor, bytes)
    }

    private mutating func readLinkClaims(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        guard cursor.remaining > 0, bytes[cursor.offset] == StateSection.linkClaims.rawValue
        else { return }
        _ = try cursor.take(1)
        for user in linkedUsers {
            let isDoubtful = try cursor.flag(bytes)
            let values = try cursor.flag(bytes) ? try cursor.texts(bytes) : nil
            userTable.update(user.id) { row in
                row.link?.hasDoubtfulAddress = isDoubtful
                row.link?.values = values
            }
        }
    }
}
