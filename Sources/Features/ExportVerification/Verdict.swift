import Bytes
import Records
import Transparency

/// States what an export proves and does not prove, in the words of docs/guides/proofs.md.
package struct Verdict {
    let signed: TrustedKeys.Verified
    let tally: RunTally
    package let period: ProvenPeriod
    let isReadmeKnown: Bool
    /// It has no audit event, and its first and last events are erasures.
    let isReceipt: Bool

    package var isAllProven: Bool { unprovenLabels.isEmpty && unprovenParts.isEmpty }

    package var lines: [String] {
        let size: String = Counted.text(signed.checkpoint.root.size, "event")
        let leftOut = unprovenLabels.map {
            "not proven: left out (\($0.reason.rawValue)): \($0.count)"
        }
        return [headline, "log: \(signed.checkpoint.origin), signed with \(size)"]
            + details(leftOut: leftOut) + [
                "not proven: who made the file, when, and with which request"
            ]
    }

    /// The verdict as shown on a terminal. Programs read the first two of `lines`.
    package var plainLines: [String] {
        let size: String = Counted.text(signed.checkpoint.root.size, "event")
        let signer: String =
            "Signed by \(signed.checkpoint.origin), which had recorded \(size) in all by then."
        let leftOut = unprovenLabels.map {
            "Not in the file: \(Counted.text($0.count, "event")). "
                + "The reason given, without proof: \(Self.plainText(of: $0.reason))."
        }
        return [plainHeadline, signer] + details(leftOut: leftOut)
            + ["The signature does not show who exported this file, when, or with which search."]
    }

    private static func plainText(of reason: EvidenceRow.Reason) -> String {
        switch reason {
        case .other, .outside: "outside the export's selection"
        case .erased: "erased"
        case .administration: "Daybook's own administrative records"
        case .compacted: "replaced by newer revisions"
        case .expired: "deleted for their age, or dropped as damaged"
        }
    }

    private var plainHeadline: String {
        let count: UInt64 = tally.eventCount
        let events: String =
            count == 0
            ? "The file has no events."
            : "The file has \(Counted.text(count, "event")), unchanged since being recorded."
        let missing: UInt64 = unprovenLabels.reduce(0) { $0 + $1.count }
        guard missing == 0 else {
            return "\(events) It leaves out \(Counted.text(missing, "other event")), so it does "
                + "not prove that none is missing."
        }
        guard period.isBeginningProven, period.isEndProven else {
            return "\(events) Events may be missing at its beginning or end."
        }
        guard !period.sequences.isEmpty else {
            return "\(events) Daybook recorded none in the time that it covers."
        }
        let removed: String =
            tally.provenLeftOut.values.contains { $0 > 0 } ? ", apart from recorded removals" : ""
        return "\(events) None is missing from what it covers\(removed)."
    }

    /// `leftOut` has a line for each of `unprovenLabels`.
    private func details(leftOut: [String]) -> [String] {
        var lines: [String] = signed.witnessLines + periodLines
        for reason in EvidenceRow.Reason.allCases {
            guard let count = tally.provenLeftOut[reason] else { continue }
            lines.append("left out (\(reason.rawValue)): \(count)")
        }
        if tally.baselineCount > 0 {
            lines.append(
                "of these, recorded only at an upgrade, restore or repair: \(tally.baselineCount)")
        }
        if isReceipt, !unprovenLabels.isEmpty {
            lines.append("a receipt: it proves the erasures below, and not that it has all")
        }
        return lines + leftOut + unprovenParts.map { "not proven: \($0)" } + signed.uncheckedLines
    }

    private var headline: String {
        let events: String = Counted.text(tally.eventCount, "event")
        let missing: UInt64 = unprovenLabels.reduce(0) { $0 + $1.count }
        var limits: [String] = missing > 0 ? ["\(missing) left out without proof"] : []
        if !period.isBeginningProven { limits.append("the beginning is not proven") }
        if !period.isEndProven { limits.append("the end is not proven") }
        guard !period.sequences.isEmpty else {
            return (["\(events), and it covers no sequence"] + limits).joined(separator: "; ")
        }
        let span: String =
            "from sequence \(period.sequences.lowerBound) to \(period.sequences.upperBound - 1)"
        guard !limits.isEmpty else { return "\(events), and none is missing \(span)" }
        return (["\(events) proven \(span)"] + limits).joined(separator: "; ")
    }

    private var periodLines: [String] {
        var lines: [String] = []
        if let times = tally.insideTimes {
            lines.append(
                "recorded: \(RFC3339.text(times.lowerBound)) to \(RFC3339.text(times.upperBound))")
        }
        if let time = period.before { lines.append("the event before them: \(RFC3339.text(time))") }
        if let time = period.after { lines.append("the event after them: \(RFC3339.text(time))") }
        lines.append("covers: \(period.text)")
        if period.isMisdated {
            lines.append("a wrong clock has misdated events at its edge, so it covers less time")
        }
        if period.endsWithCheckpoint {
            lines.append("the checkpoint ends here: later events are not covered")
        }
        return lines
    }

    private var unprovenLabels: [(reason: EvidenceRow.Reason, count: UInt64)] {
        EvidenceRow.Reason.allCases.filter { $0 != .outside }
            .map { (reason: $0, count: (tally.leftOut[$0] ?? 0) - (tally.provenLeftOut[$0] ?? 0)) }
            .filter { $0.count > 0 }
    }

    /// The file's claims about events that it does not prove, apart from `unprovenLabels`.
    private var unprovenParts: [String] {
        var parts: [String] = []
        if !period.isBeginningProven {
            parts.append(
                "the beginning: events before sequence \(tally.run.lowerBound) may be missing")
        }
        if !period.isEndProven {
            parts.append(
                "the end: events after sequence \(tally.run.upperBound - 1) may be missing")
        }
        if tally.unsignedTimeCount > 0 {
            parts.append(
                "UTC times and durations of \(Counted.text(tally.unsignedTimeCount, "event")) "
                    + "(the sender's time is not RFC 3339 with a zone)")
        }
        if tally.writerNameCount > 0 {
            parts.append("the writers' names of \(Counted.text(tally.writerNameCount, "event"))")
        }
        if !isReadmeKnown { parts.append("README.txt, whose text this verifier does not know") }
        return parts
    }
}

extension TrustedKeys.Verified {
    var witnessLines: [String] { witnesses.map { "witness: \($0)" } }

    /// These say nothing about events, so they do not fail `--strict`.
    var uncheckedLines: [String] {
        guard otherSignatureCount > 0 else { return [] }
        return ["not proven: \(Counted.text(otherSignatureCount, "signature")) of other keys"]
    }
}
