import Bytes
import Ledger
import PeerWire
import Records

/// The ERASE entry that a leader makes of an order to erase administrative records.
struct RecordErasureEntry {
    /// The administrative event. It names the erased records, and restates who made them and when.
    private(set) var record: [UInt8] = []
    private(set) var erasure: Erasure

    /// Records are of all applications, so the author's permission has to reach all.
    static func isAllowed(
        _ order: RecordErasure, _ request: CommandRequest, _ ledger: Ledger
    ) -> Bool {
        order.targets.allSatisfy { $0.sequence < ledger.nextSequence }
            && ledger.directory.reaches(
                request.command.author, "erase", as: request.application, eventOf: nil)
    }

    /// Leaves out the records that are erased already, or are about a held unique_id.
    init(_ order: RecordErasure, _ request: CommandRequest, _ ledger: Ledger) {
        let held: Set<String> = Set(
            ledger.retention.holds.flatMap {
                [$0.mark.description, ledger.subject(of: $0.mark).description]
            })
        let targets: [RecordErasure.Target] = order.targets.filter {
            !held.contains($0.subject) && !ledger.retention.isHidden($0.sequence)
        }
        let command: DirectoryCommand = request.command
        erasure = Erasure(
            request: command.request, author: command.author,
            closedMark: RecordErasure.mark(of: command.request), uniqueID: [], reason: order.reason)
        erasure.records = targets.map(\.sequence)
        erasure.notifications = order.notifications
        let sent: [UInt8] = request.record
        guard let view = try? RecordView(decoding: sent.span, at: 0, end: sent.count) else {
            preconditionFailure("a command's record was not checked")
        }
        var details: [UInt8] = view.notes.map { Array(sent[$0].dropLast()) } ?? []
        let sequences: String = targets.map { "\($0.sequence.value)" }.joined(separator: ",")
        let summaries: String = targets.map(\.summary).joined(separator: ",")
        details += ",\"sequences\":[\(sequences)],\"records\":[\(summaries)]}".utf8
        RecordEncoder.appendAdministration(
            action: "audit_events_fmp/erase", subject: erasure.closedMark.description,
            details: details, application: "",
            writtenBy: String(decoding: sent[view.writtenBy], as: UTF8.self), to: &record)
    }
}
