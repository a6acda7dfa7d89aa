import Bytes
import Records

/// Who wrote a revision, or whose an event is, in the few bytes that a row of the index has for it.
package struct NumberedWriter: Equatable, Sendable {
    /// Memory does not tell: the log does.
    package static let unread = NumberedWriter(application: 0, user: nil)
    /// The log does not tell either.
    package static let nobody = NumberedWriter(application: 1, user: nil)

    /// Given out by `WriterNumbers`; 0 and 1 stand for the two above.
    let application: UInt16
    let user: UserID?

    /// Whether it may revise an event of `owner` by right: as a token of the owner's application, which
    /// ends what a person's script began, or as the same person.
    package func isOnSide(of owner: NumberedWriter) -> Bool {
        application >= WriterNumbers.first && application == owner.application
            && (user == nil || user == owner.user)
    }
}

/// Numbers for the applications whose events were seen since the start: few, whatever is stored.
struct WriterNumbers {
    static let first: UInt16 = 2

    private var applications: [[UInt8]] = []
    /// The place in `applications` of the one that was asked for last.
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

    /// nil for nobody's.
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
        // An administrator makes each application, and a hundred are there at a time.
        return UInt16(exactly: last + Int(Self.first)) ?? NumberedWriter.nobody.application
    }

    private func isApplication(_ place: Int, _ bytes: Span<UInt8>, _ slug: Range<Int>) -> Bool {
        guard place < applications.count else { return false }
        let known = applications[place]
        return bytes.equals(known.span, in: slug)
    }
}
