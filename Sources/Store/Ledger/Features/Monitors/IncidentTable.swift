import Bytes
package import Records

/// Open incidents, and the newest closed ones.
package struct IncidentTable: Equatable, Sendable {
    /// Dropping closed incidents in such steps keeps a report with many of them linear.
    private static let dropStep: Int = 100

    private var openByKey: [IncidentKey: Incident] = [:]
    /// In the order in which they closed.
    package private(set) var closed: [Incident] = []
    /// Incidents that were ever opened.
    package private(set) var count: UInt64 = 0

    /// In the order in which they opened. It sorts them.
    package var open: [Incident] { openByKey.values.sorted { $0.id < $1.id } }

    package var openCount: Int { openByKey.count }

    /// The open incident with this key.
    package subscript(key: IncidentKey) -> Incident? { openByKey[key] }

    /// False if there is no room.
    mutating func insert(
        _ key: IncidentKey, monitorName: String, _ cause: IncidentCause, at time: Timestamp,
        isInReserve: Bool = false
    ) -> Bool {
        guard isInReserve || openByKey.count < MonitorLimits.openIncidents else { return false }
        count += 1
        openByKey[key] = Incident(
            id: count, key: key, monitorName: monitorName, cause: cause, openedAt: time)
        return true
    }

    mutating func noteAnnouncement(of key: IncidentKey, at time: Timestamp?) {
        openByKey[key]?.announcedAt = time
    }

    /// nil if it was not open.
    @discardableResult
    mutating func close(_ key: IncidentKey, _ closure: Incident.Closure) -> Incident? {
        guard var incident = openByKey.removeValue(forKey: key) else { return nil }
        incident.closure = closure
        closed.append(incident)
        if closed.count >= MonitorLimits.closedIncidents + Self.dropStep {
            closed.removeFirst(Self.dropStep)
        }
        return incident
    }

    /// Forgets the runs from `end` on, and moves later times to `time`.
    mutating func rewind(to end: Sequence, at time: Timestamp) {
        mapTimes { min($0, time) }
        updateAll { $0.forgetRuns(from: end) }
    }

    mutating func mapTimes(_ transform: (Timestamp) -> Timestamp) {
        updateAll { incident in
            incident.openedAt = transform(incident.openedAt)
            incident.announcedAt = incident.announcedAt.map(transform)
        }
    }

    private mutating func updateAll(_ change: (inout Incident) -> Void) {
        for (key, var incident) in openByKey {
            change(&incident)
            openByKey[key] = incident
        }
        for offset in closed.indices { change(&closed[offset]) }
    }

    init() {}

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        count = try cursor.counter(bytes)
        for incident in try cursor.list(bytes, Incident.init) {
            guard incident.id <= count else { throw ByteDefect(offset: cursor.offset) }
            if incident.closure != nil {
                closed.append(incident)
            } else if openByKey.updateValue(incident, forKey: incident.key) != nil {
                throw ByteDefect(offset: cursor.offset)
            }
        }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: count)
        bytes.append(littleEndian: UInt32(openByKey.count + closed.count))
        for incident in open + closed { incident.append(to: &bytes) }
    }
}
