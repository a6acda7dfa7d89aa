import Bytes
import Records

// Monitors in the state table and on the way to gateways. The section exists only after the first
// command about them, so older logs keep their digests.

extension MonitorBook {
    private static let sectionTag: UInt8 = StateSection.monitors.rawValue
    /// Follows, once a monitor has a coverage.
    private static let coverageTag: UInt8 = StateSection.coverage.rawValue

    func appendSection(to bytes: inout [UInt8]) {
        guard revision > 0 else { return }
        bytes.append(Self.sectionTag)
        bytes.append(littleEndian: revision)
        bytes.append(optional: position)
        bytes.append(holder == nil ? 0 : 1)
        holder?.append(to: &bytes)
        bytes.append(littleEndian: monitorCount)
        bytes.append(littleEndian: UInt32(monitors.count))
        for row in monitors {
            bytes.append(littleEndian: row.id)
            row.definition.append(to: &bytes)
            for time in [row.createdAt, row.changedAt, row.checkedThrough] {
                bytes.append(littleEndian: time.microseconds)
            }
            bytes.append(optional: row.mutedUntil)
        }
        incidents.append(to: &bytes)
        bytes.append(littleEndian: UInt32(dismissals.count))
        let sorted = dismissals.values.sorted(by: Self.isOlder)
        for dismissal in sorted { dismissal.append(to: &bytes) }
        appendRoom(sorted, to: &bytes)
        quietTimes.appendSection(to: &bytes)
        unjudged.appendSection(to: &bytes)
        if sorted.contains(where: \.isPastOnly) {
            bytes += [StateSection.pastDismissals.rawValue] + sorted.map { $0.isPastOnly ? 1 : 0 }
        }
        guard monitors.contains(where: { $0.coverage != nil }) else { return }
        bytes.append(Self.coverageTag)
        for row in monitors {
            bytes.append(row.coverage == nil ? 0 : 1)
            row.coverage?.append(to: &bytes)
        }
    }

    mutating func readSection(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        guard cursor.remaining > 0, bytes[cursor.offset] == Self.sectionTag else { return }
        _ = try cursor.take(1)
        revision = try cursor.counter(bytes)
        position = try cursor.optionalSequence(bytes)
        if try cursor.flag(bytes) {
            holder = Identifier(bytes, at: try cursor.take(Identifier.encodedSize).lowerBound)
        }
        monitorCount = try cursor.counter(bytes)
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let row = MonitorRow(
                id: try cursor.integer(bytes), definition: try MonitorDefinition(&cursor, bytes),
                createdAt: try cursor.time(bytes), changedAt: try cursor.time(bytes),
                checkedThrough: try cursor.time(bytes), mutedUntil: try cursor.optionalTime(bytes))
            guard row.id <= monitorCount, namesByID.updateValue(row.name, forKey: row.id) == nil,
                monitors.last.map({ $0.name < row.name }) ?? true
            else { throw ByteDefect(offset: cursor.offset) }
            monitors.append(row)
        }
        incidents = try IncidentTable(&cursor, bytes)
        var sorted = try cursor.list(bytes, Dismissal.init)
        try readRoom(&sorted, &cursor, bytes)
        try quietTimes.readSection(&cursor, bytes)
        try unjudged.readSection(&cursor, bytes)
        if cursor.remaining > 0, bytes[cursor.offset] == StateSection.pastDismissals.rawValue {
            _ = try cursor.take(1)
            for offset in sorted.indices { sorted[offset].isPastOnly = try cursor.flag(bytes) }
        }
        for dismissal in sorted {
            dismissals[DismissalKey(script: dismissal.script, problem: dismissal.problem)] =
                dismissal
        }
        guard cursor.remaining > 0, bytes[cursor.offset] == Self.coverageTag else { return }
        _ = try cursor.take(1)
        for offset in monitors.indices where try cursor.flag(bytes) {
            monitors[offset].coverage = try MonitorCoverage(&cursor, bytes)
        }
    }

    /// The sections by which applications share room. Each exists only if it has something to say.
    private func appendRoom(_ sorted: [Dismissal], to bytes: inout [UInt8]) {
        if !withoutRoom.isEmpty {
            bytes.append(StateSection.monitorsWithoutRoom.rawValue)
            bytes.append(littleEndian: UInt32(withoutRoom.count))
            for id in withoutRoom.sorted() { bytes.append(littleEndian: id) }
        }
        guard sorted.contains(where: { $0.application != nil }) else { return }
        bytes.append(StateSection.dismissalApplications.rawValue)
        for dismissal in sorted {
            bytes.append(dismissal.application == nil ? 0 : 1)
            if let application = dismissal.application { bytes.append(counted: application) }
        }
    }

    private mutating func readRoom(
        _ sorted: inout [Dismissal], _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        if cursor.remaining > 0, bytes[cursor.offset] == StateSection.monitorsWithoutRoom.rawValue {
            _ = try cursor.take(1)
            for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
                withoutRoom.insert(try cursor.integer(bytes))
            }
        }
        guard cursor.remaining > 0,
            bytes[cursor.offset] == StateSection.dismissalApplications.rawValue
        else { return }
        _ = try cursor.take(1)
        for offset in sorted.indices where try cursor.flag(bytes) {
            sorted[offset].application = try cursor.text(bytes)
        }
    }
}
