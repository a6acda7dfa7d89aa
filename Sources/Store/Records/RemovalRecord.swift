import Bytes
import JSON

/// The administrative event that says which events of some segments are stubs, and why
/// (docs/reference/record-format.md#removal-records).
package struct RemovalRecord: Equatable, Sendable {
    package static let action: String = "audit_events_fmp/remove"
    package static let erasureAction: String = "audit_events_fmp/erase"
    /// Ranges of one record. A step with more writes several records.
    package static let rangeLimit: Int = 128

    /// Why stubs that already exist are recorded. The raw value is that of the state table.
    package enum BaselineCause: UInt8, CaseIterable, Sendable {
        case beforeUpgrade = 1
        case restored = 2
        case outputsLost = 3
        case dropDamaged = 4

        package var slug: String {
            switch self {
            case .beforeUpgrade: "before-upgrade"
            case .restored: "restored"
            case .outputsLost: "outputs-lost"
            case .dropDamaged: CompactionPolicy.dropDamaged.slug
            }
        }
    }

    /// `latest`, `newer-than`, `expire`, `erasure`, a `BaselineCause`, or any text of a later release.
    package let cause: String
    package let cut: Sequence
    /// Only with `newer-than` and `expire`.
    package let timeBound: Timestamp?
    /// Only with `expire`: the latest bound of an application with a shorter period.
    package let applicationBound: Timestamp?
    /// The bound of each such application. It is written for people, and not read back.
    package var applications: [ApplicationBound] = []
    /// Whether this record's entry and the earlier ones record every stub of the log.
    package let isBaselineComplete: Bool
    package let ranges: [RemovalRange]
    /// The events that a step of `drop-damaged` gave up. They are written for people, and not read back.
    package var dropped: DroppedEvents?
    /// The ranges of this record's removal rows, from `LogRules.v6` on.
    package var readers: RemovedRanges = .init()
    /// Tells readers of removals to start again. Only the last record of an entry has it.
    package var restart: RemovalRow.RestartReason?

    package init(
        cause: String, cut: Sequence, timeBound: Timestamp?, isBaselineComplete: Bool = false,
        ranges: [RemovalRange], applicationBound: Timestamp? = nil,
        applications: [ApplicationBound] = []
    ) {
        self.applications = applications
        self.applicationBound = applicationBound
        self.cause = cause
        self.cut = cut
        self.timeBound = timeBound
        self.isBaselineComplete = isBaselineComplete
        self.ranges = ranges
    }

    /// Whether it records stubs that were found, instead of a removal that the log ordered.
    package var isBaseline: Bool { BaselineCause.allCases.contains { $0.slug == cause } }

    // MARK: - Writing

    /// Appends the stored record, without revision and salt.
    package func append(to output: inout [UInt8]) {
        precondition(ranges.count <= Self.rangeLimit, "\(ranges.count) ranges")
        RecordEncoder.appendAdministration(
            action: Self.action, subject: "", details: details, application: "",
            writtenBy: "compaction", to: &output)
    }

    private var details: [UInt8] {
        var object: JSONObject = ["cause": cause, "cut": cut.value, "time_bound": timeBound]
        if let applicationBound {
            var bounds: JSONObject = [:]
            for application in applications { bounds.add(application.slug, application.timeBound) }
            object += ["application_bound": applicationBound, "applications": bounds]
        }
        if let dropped { object += dropped.json }
        let rows: [JSONObject] = ranges.map {
            [
                "first": $0.first.value, "count": $0.count, "compacted": $0.compacted.description,
                "erased": $0.erased.description, "expired": $0.expired?.description,
            ]
        }
        object += [
            "baseline": isBaselineComplete ? "complete" : nil, "restart": restart?.rawValue,
            "readers": readers.groups.isEmpty ? nil : readers.json, "ranges": rows,
        ]
        return object.jsonBytes
    }

    // MARK: - Reading

    /// nil for any other record, and for one with a range that does not end at or before `sequence`,
    /// which is the record's own.
    package init?(_ record: RecordView, in bytes: Span<UInt8>, sequence: Sequence) {
        guard let details = Details(of: record, in: bytes, action: Self.action),
            let cause = details.text("cause"), let cut = details.counter(details.member("cut")),
            let elements = details.elements("ranges")
        else { return nil }
        let ranges: [RemovalRange] = elements.compactMap(details.range)
        guard ranges.count == elements.count, let readers = details.readers(below: sequence),
            ranges.allSatisfy({ $0.sequences.upperBound <= sequence })
        else { return nil }
        self.init(
            cause: cause, cut: Sequence(cut),
            timeBound: details.text("time_bound").flatMap(RFC3339.timestamp),
            isBaselineComplete: details.text("baseline") == "complete", ranges: ranges,
            applicationBound: details.text("application_bound").flatMap(RFC3339.timestamp))
        self.readers = readers
        restart = details.text("restart").flatMap(RemovalRow.RestartReason.init)
    }

    /// The events before `sequence` that the record of an erasure names; nil for any other record.
    package static func erasedSequences(
        of record: RecordView, in bytes: Span<UInt8>, sequence: Sequence
    ) -> [Sequence]? {
        guard let details = Details(of: record, in: bytes, action: erasureAction) else {
            return nil
        }
        let numbers: [UInt64] = (details.elements("sequences") ?? []).compactMap(details.counter)
        return numbers.map { Sequence($0) }.filter { $0 < sequence }
    }
}

extension Entry {
    /// The removal records among the entry's events.
    package func removalRecords() throws(EntryDefect) -> [RemovalRecord] {
        guard header.kind == .compactDone else { return [] }
        var found: [RemovalRecord] = []
        var records = StoredRecords(header, at: 0)
        while let stored = try records.next(bytes.span) {
            guard case .record(let view) = stored,
                let record = RemovalRecord(view, in: bytes.span, sequence: records.sequence)
            else { continue }
            found.append(record)
        }
        return found
    }
}

/// The parsed details of an administrative event.
private struct Details {
    private let bytes: [UInt8]
    private var document: JSONDocument = .init()

    init?(of record: RecordView, in source: Span<UInt8>, action: String) {
        guard record.resource == .administration, let notes = record.notes,
            source.copy(record.uniqueID).elementsEqual(action.utf8)
        else { return nil }
        let text: [UInt8] = source.copy(notes)
        bytes = text
        do { try document.parse(text.span) } catch { return nil }
    }

    func member(_ name: StaticString, of object: Int = 0) -> Int? {
        document.member(name, of: object, in: bytes.span)
    }

    func text(_ name: StaticString, of object: Int = 0) -> String? {
        guard let node = member(name, of: object) else { return nil }
        return document.string(node, from: bytes.span)
    }

    func counter(_ node: Int?) -> UInt64? {
        guard let node, let value = document.integer(node, from: bytes.span), value >= 0,
            UInt64(value) < LogIndex.limit
        else { return nil }
        return UInt64(value)
    }

    func elements(_ name: StaticString, of object: Int = 0) -> [Int]? {
        guard let array = member(name, of: object), document.kind(array) == .array else {
            return nil
        }
        var elements: [Int] = []
        var next: Int? = document.firstChild(of: array)
        while let element = next {
            elements.append(element)
            next = document.next(after: element, in: array)
        }
        return elements
    }

    func readers(below sequence: Sequence) -> RemovedRanges? {
        var readers = RemovedRanges()
        for group in elements("readers") ?? [] {
            var audience = RemovedRanges.Audience.all
            if let slug = text("application", of: group) {
                audience = .application(slug: Array(slug.utf8))
            } else if let owner = member("owner", of: group) {
                guard let number = counter(owner).flatMap(UInt16.init(exactly:)) else { return nil }
                audience = .owner(number: number)
            }
            let lengths = (elements("lengths", of: group) ?? []).map { counter($0) ?? .max }
            guard readers.add(lengths: lengths, below: sequence.value, for: audience) else {
                return nil
            }
        }
        return readers
    }

    func range(_ object: Int) -> RemovalRange? {
        guard let first = counter(member("first", of: object)),
            let count = counter(member("count", of: object)),
            let compacted = digest("compacted", of: object),
            let erased = digest("erased", of: object)
        else { return nil }
        let expired: Digest? = digest("expired", of: object)
        guard expired != nil || member("expired", of: object) == nil else { return nil }
        return RemovalRange(
            first: Sequence(first), count: count, compacted: compacted, erased: erased,
            expired: expired)
    }

    private func digest(_ name: StaticString, of object: Int) -> Digest? {
        guard let text = text(name, of: object) else { return nil }
        let digits: [Int] = text.compactMap(\.hexDigitValue)
        guard digits.count == 2 * Digest.byteCount else { return nil }
        let digest = Digest(
            (0..<Digest.byteCount).map { UInt8(digits[2 * $0] * 16 + digits[2 * $0 + 1]) })
        return digest.description == text ? digest : nil
    }
}
