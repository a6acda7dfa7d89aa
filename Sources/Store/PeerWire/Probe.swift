package import Bytes
package import Records

/// A round trip between two nodes. It measures the line, and dates what
/// the reply says: the reply was made after the request was sent, however long either one waited.
package struct Probe: Equatable, Sendable {
    /// A leader's statement: everything that was committed `ageNanoseconds` before the reply was
    /// made is at or before `index`.
    package struct Commit: Equatable, Sendable {
        package let index: LogIndex
        package let ageNanoseconds: UInt64

        package init(index: LogIndex, ageNanoseconds: UInt64) {
            self.index = index
            self.ageNanoseconds = ageNanoseconds
        }
    }

    package enum Body: Equatable, Sendable {
        case request
        /// The sender's term; `commit` is nil unless it leads and can vouch for one.
        case reply(term: Term, commit: Commit?)
    }

    /// Differs for each start of the requester, whose clock may begin anew. A reply repeats it.
    package let nonce: UInt64
    /// The send time, on the requester's clock. A reply repeats it.
    package let sentAt: Instant
    package let body: Body

    package init(nonce: UInt64, sentAt: Instant, body: Body) {
        self.nonce = nonce
        self.sentAt = sentAt
        self.body = body
    }

    package init(_ payload: Range<Int>, _ bytes: Span<UInt8>) throws(ByteDefect) {
        var cursor = ByteCursor(payload)
        nonce = try cursor.integer(bytes)
        sentAt = Instant(nanoseconds: try cursor.integer(bytes))
        if try cursor.flag(bytes) {
            let term = Term(try cursor.integer(bytes))
            var commit: Commit?
            if try cursor.flag(bytes) {
                let index = LogIndex(try cursor.integer(bytes))
                commit = Commit(index: index, ageNanoseconds: try cursor.integer(bytes))
            }
            body = .reply(term: term, commit: commit)
        } else {
            body = .request
        }
        try cursor.finish()
    }

    package func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: nonce)
        payload.append(littleEndian: sentAt.nanoseconds)
        payload.append(body == .request ? 0 : 1)
        guard case .reply(let term, let commit) = body else { return }
        payload.append(littleEndian: term.value)
        payload.append(commit == nil ? 0 : 1)
        guard let commit else { return }
        payload.append(littleEndian: commit.index.value)
        payload.append(littleEndian: commit.ageNanoseconds)
    }
}
