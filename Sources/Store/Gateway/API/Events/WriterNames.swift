import Bytes
import JSON
import Ledger
package import Records

// Invariants:
// - a name is the one of now and is kept nowhere, so a deleted user's is gone with the user
// - a reader of an application's users sees who wrote its rows, whatever roles the writer has now
// - a row is otherwise as the node made it, whatever the node's release

/// Puts `written_by_name` beside `written_by` into rows, for one reader.
package struct WriterNames {
    private enum Key: Hashable {
        case token(TokenID)
        /// `isInScope`: the reader may read the users of the row's application.
        case user(UserID, isInScope: Bool)
    }

    /// The JSON text that precedes a writer's id.
    private let opening = Array(",\"written_by\":\"".utf8)
    private let applicationOpening: [UInt8] = .init(",\"application\":\"".utf8)

    private let directory: Directory
    /// The users whose e-mail addresses the reader may see; nil for none.
    private let addresses: DirectoryScope?
    /// The members of the writers met so far, and where each one's is: nowhere for one without a name.
    private var members: [UInt8] = []
    private var places: [Key: Range<Int>] = [:]

    init(_ directory: Directory, addresses: DirectoryScope?) {
        self.directory = directory
        self.addresses = addresses
    }

    /// nil if the reader may know no names.
    init?(for credential: Credential, now: Instant, _ state: GatewayState) {
        // Without a leader, a user may have been deleted unnoticed.
        guard let directory = state.directory, !state.isSilent(at: now),
            let reader = directory.authority(
                of: credential.id, application: credential.application),
            reader.permits("audit_events_fmp", "history")
        else { return nil }
        let knowsUsers: Bool = reader.mayAdminister && reader.permits("users", "read")
        self.init(
            directory,
            addresses: knowsUsers ? DirectoryScope(of: reader, "users", "read", state) : nil)
    }

    /// `rows` with the names of their writers, as far as the reader may know them.
    package static func named(
        _ rows: [UInt8], for reader: Credential, now: Instant, _ state: GatewayState
    ) -> [UInt8] {
        guard var names = WriterNames(for: reader, now: now, state) else { return rows }
        return names.insert(into: rows)
    }

    /// `rows` with the names; each but the last ends with a line feed.
    mutating func insert(into rows: [UInt8]) -> [UInt8] {
        let bytes = rows.span
        var output: [UInt8] = []
        output.reserveCapacity(rows.count + rows.count / 8)
        var copied = 0
        var start = 0
        // Mostly one writer has many rows in turn: from their application on they end alike.
        var known = (end: 0..<0, idEnd: 0, place: 0..<0)
        while start < rows.count {
            let end = bytes.lineFeed(from: start, end: rows.count)
            let tail = max(start, end - known.end.count)..<end
            if known.end.isEmpty || !bytes.equals(bytes.extracting(known.end), in: tail) {
                guard let id = writer(of: start..<end, in: bytes) else {
                    start = end + 1
                    continue
                }
                let slug = application(
                    endingAt: id.lowerBound - opening.count, from: start, in: bytes)
                known = (
                    max(start, slug.lowerBound - applicationOpening.count)..<end,
                    end - id.upperBound,
                    place(of: id, application: slug, in: bytes)
                )
            }
            let idEnd = end - known.idEnd + 1
            output.append(bytes.extracting(copied..<idEnd))
            output.append(members.span.extracting(known.place))
            copied = idEnd
            start = end + 1
        }
        output.append(bytes.extracting(copied..<rows.count))
        return output
    }

    /// Where the row has the id of its writer, if it says one. From the end: notes stand before it, and may
    /// have a member of that name.
    private func writer(of row: Range<Int>, in bytes: Span<UInt8>) -> Range<Int>? {
        var place = row.upperBound - opening.count
        while place >= row.lowerBound {
            if bytes[place + 2] == UInt8(ascii: "w"),
                bytes.equals(opening.span, in: place..<(place + opening.count))
            {
                let start = place + opening.count
                var end = start
                while end < row.upperBound, bytes[end] != UInt8(ascii: "\"") { end += 1 }
                return end < row.upperBound ? start..<end : nil
            }
            place = bytes.lastOffset(of: UInt8(ascii: ","), in: row.lowerBound..<place) ?? -1
        }
        return nil
    }

    /// The slug in the member that ends at `end`; empty if that member is not `application`.
    private func application(endingAt end: Int, from start: Int, in bytes: Span<UInt8>) -> Range<
        Int
    > {
        guard let comma = bytes.lastOffset(of: UInt8(ascii: ","), in: start..<end),
            comma + applicationOpening.count < end,
            bytes.equals(applicationOpening.span, in: comma..<(comma + applicationOpening.count))
        else { return end..<end }
        return (comma + applicationOpening.count)..<(end - 1)
    }

    /// Where `members` has that of the writer with this id.
    private mutating func place(of id: Range<Int>, application: Range<Int>, in bytes: Span<UInt8>)
        -> Range<Int>
    {
        guard let key = key(of: id, application: application, in: bytes) else { return 0..<0 }
        if let known = places[key] { return known }
        let start = members.count
        let name = name(of: key)
        if !name.isEmpty {
            JSONWriter.appendRaw(",\"written_by_name\":", to: &members)
            JSONWriter.append(name, to: &members)
        }
        places[key] = start..<members.count
        return start..<members.count
    }

    private func key(of id: Range<Int>, application: Range<Int>, in bytes: Span<UInt8>) -> Key? {
        guard let user = Writer.user(bytes, id) else {
            return Writer.credential(bytes, id).map(Key.token)
        }
        let isInScope = addresses?.sees(String(decoding: bytes.copy(application), as: UTF8.self))
        return .user(user, isInScope: isInScope ?? false)
    }

    /// The name of a record's writer. Without `application`, the record concerns the whole cluster.
    func name(of id: Range<Int>, application: Range<Int> = 0..<0, in bytes: Span<UInt8>) -> String?
    {
        key(of: id, application: application, in: bytes).map(name(of:))
    }

    private func name(of key: Key) -> String {
        switch key {
        case .token(let id): return directory.token(id)?.name ?? ""
        case .user(let id, let isInScope):
            guard let user = directory.user(id) else { return "" }
            let names = [user.firstName, user.lastName].filter { !$0.isEmpty }
            guard names.isEmpty, let addresses, isInScope || addresses.sees(user, in: directory)
            else {
                return names.joined(separator: " ")
            }
            return user.email
        }
    }
}
