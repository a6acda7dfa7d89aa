import Bytes
import Records

/// A revision's writer or an event's owner, in the compact form that index rows store.
package struct NumberedWriter: Equatable, Sendable {
    /// The writer is not in memory and must be read from the log.
    package static let unread = NumberedWriter(application: 0, user: nil)
    /// The writer cannot be determined, even from the log.
    package static let nobody = NumberedWriter(application: 1, user: nil)

    /// The application's number from `WriterNumbers`; 0 means `unread` and 1 `nobody`.
    let application: UInt16
    let user: UserID?

    /// Whether this writer may revise an event of `owner` without further permission. It must act
    /// for the same application, as the same user or as a token (which may finish a run that a
    /// user's script began).
    package func isOnSide(of owner: NumberedWriter) -> Bool {
        application >= WriterNumbers.first && application == owner.application
            && (user == nil || user == owner.user)
    }
}

/// Assigns small numbers to the applications whose events were seen since the node started.
struct WriterNumbers {
    static let first: UInt16 = 2

    private var applications: [[UInt8]] = []
    /// The index in `applications` of the most recent lookup.
    private var last = 0

    mutating func number(_ record: RecordView, in bytes: Span<UInt8>) -> NumberedWriter {
        NumberedWriter(
            application: number(bytes, record.application),
            user: Writer.user(bytes, record.writtenBy))
    }

    mutating func number(_ writer: Writer) -> NumberedWriter {
        NumberedWriter(
            application: number(writer.application.span, 0..<writer.application.count),
            user: writer.user)
    }

    /// The slug of the writer's application; nil for `unread` and `nobody`.
    func application(of writer: NumberedWriter) -> [UInt8]? {
        let place = Int(writer.application) - Int(Self.first)
        return place < 0 ? nil : applications[place]
    }

    private mutating func number(_ bytes: Span<UInt8>, _ slug: Range<Int>) -> UInt16 {
        if !isApplication(last, bytes, slug) {
            last =
                applications.indices.first { isApplication($0, bytes, slug) } ?? applications.count
            if last == applications.count { applications.append(bytes.copy(slug)) }
        }
        // Overflow is unlikely, because only administrators create applications.
        return UInt16(exactly: last + Int(Self.first)) ?? NumberedWriter.nobody.application
    }

    private func isApplication(_ place: Int, _ bytes: Span<UInt8>, _ slug: Range<Int>) -> Bool {
        guard place < applications.count else { return false }
        let known = applications[place]
        return bytes.equals(known.span, in: slug)
    }
}
