import CommandLine
import JSON

/// The response to one row of an import, and what it says about the row's revision.
struct PostedRow {
    var answer: LineAnswer
    /// The event that was sent in place of the row; nil if the row itself was.
    var substitute: [UInt8]?
    private(set) var isCurrent: Bool = true
    private(set) var isReadable: Bool = true
    private var isSuperseded: Bool = false
    /// Whether it is a start that was recorded after the current revision, which has its stop.
    private(set) var isLateStart: Bool = false
    /// The `expected_revision` with which the row becomes current.
    private(set) var revisionToReplace: UInt32 = 0

    /// A revision is current and readable unless its receipt says otherwise.
    init(_ answer: LineAnswer, text: [UInt8] = []) {
        self.answer = answer
        guard let response = try? JSONAnswer(parsing: text),
            let data = response.member("data", response.document.root)
        else { return }
        isCurrent =
            response.member("current", data).flatMap { response.document.boolean($0) } ?? true
        isReadable = !response.isTrue("compacted", data)
        isSuperseded = response.member("current_revision", data) != nil
        guard !isCurrent else { return }
        let own = UInt32(response.text("revision", data)) ?? 0
        let current = UInt32(response.text("current_revision", data)) ?? 0
        isLateStart = own > current
        revisionToReplace = isSuperseded ? current : own
    }

    var isRecorded: Bool { if case .recorded = answer { true } else { false } }

    /// Whether its event was erased or compacted away, so that no repeated post brings it back.
    var isGone: Bool { answer == .erased || !isReadable && !isSuperseded }
}
