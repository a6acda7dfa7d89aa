import Crypto
import Ledger
package import PeerWire
package import Records

// What events tell of the settings of their application. What is noticed goes to the leader as a
// report, and comes back with the directory.

/// When and where an event happened, until its receipt says that it is new.
package struct HostMoment: Sendable {
    let application: String
    let host: String
    /// The last time that the event has, for it is posted then or soon after; nil when that names a
    /// zone.
    let time: Timestamp?
}

// Invariant: a run is of first posts alone, each as far from its recording as the one before.

/// Hosts whose events are whole half hours away from their recording, as this gateway sees them.
struct HostRuns: Sendable {
    /// First posts in a row that make a doubt.
    static let length: UInt8 = 10
    /// How far an event may be from the full half hour.
    private static let toleranceMicroseconds: Int64 = 60_000_000
    private static let quarterMicroseconds: Int64 = 900_000_000
    private static let farthestMinutes: Int64 = 14 * 60
    /// Nepal, Eucla and the Chatham Islands are quarter hours away from UTC.
    private static let quarters: [Int64] = [5 * 60 + 45, 8 * 60 + 45, 12 * 60 + 45, 13 * 60 + 45]

    private struct Run: Sendable {
        var minutesAhead: Int16 = 0
        var count: UInt8 = 0
    }

    private var runs: KeyedSlots<Run>
    private(set) var isUsed = false

    init(seed: UInt64) {
        runs = KeyedSlots(count: GatewayLimits.hostSlots, empty: Run(), seed: seed)
    }

    /// How far `time` is ahead of `recordedAt`, in minutes, where a zone can be the reason; else 0.
    static func minutesAhead(of time: Timestamp, at recordedAt: Timestamp) -> Int16 {
        let (distance, isTooFar) = time.microseconds.subtractingReportingOverflow(
            recordedAt.microseconds)
        guard !isTooFar else { return 0 }
        let (quotient, rest) = distance.quotientAndRemainder(dividingBy: quarterMicroseconds)
        var minutes = quotient * 15
        if rest.magnitude > toleranceMicroseconds {
            guard quarterMicroseconds - Int64(rest.magnitude) <= toleranceMicroseconds else {
                return 0
            }
            minutes += rest > 0 ? 15 : -15
        }
        let isOffset = minutes % 30 == 0 || quarters.contains(minutes)
        return isOffset && abs(minutes) <= farthestMinutes ? Int16(minutes) : 0
    }

    /// Takes note of a first post; whether the host has made so many in a row.
    mutating func note(_ minutesAhead: Int16, of host: LimitKey) -> Bool {
        guard minutesAhead != 0 else {
            if let place = runs.place(of: host) { runs[place] = Run() }
            return false
        }
        isUsed = true
        let place = runs.takePlace(of: host) { UInt64($0.count) }
        if runs[place].minutesAhead != minutesAhead {
            runs[place] = Run(minutesAhead: minutesAhead)
        }
        runs[place].count = min(runs[place].count + 1, Self.length)
        return runs[place].count == Self.length
    }
}

extension GatewayCore {
    /// What was noticed since this was asked last, and the directory does not show.
    package mutating func takeDoubts() -> [MailReport] {
        defer { doubts.removeAll() }
        return doubts.map { .doubt($0) }
    }

    /// Of the event that was read last; nil when there is nothing to learn from it.
    func hostMoment(_ credential: Credential) -> HostMoment? {
        let parameters = reading.parameters
        let text = set.text[parameters.stopTime ?? parameters.startTime]
        guard text.contains(UInt8(ascii: ":")) else { return nil }
        let namesZone = reading.namesZone
        let time = parameters.stopTime == nil ? parameters.startedAt : parameters.stoppedAt
        let isFar = !namesZone && HostRuns.minutesAhead(of: time, at: moment.wall) != 0
        guard isFar || hostRuns.isUsed else { return nil }
        return HostMoment(
            application: credential.application,
            host: String(decoding: set.text[parameters.hostName], as: UTF8.self),
            time: namesZone ? nil : time)
    }

    /// Learns from a post that was recorded, unless it says again what was there.
    package mutating func note(_ receipt: Receipt, of event: EventAdmission) {
        guard let moment = event.hostMoment, receipt.verdict == .appended,
            receipt.revision == Revision(1)
        else { return }
        let minutes = moment.time.map { HostRuns.minutesAhead(of: $0, at: receipt.recordedAt) } ?? 0
        let name = Array("\(moment.application)/\(moment.host)".utf8)
        if hostRuns.note(minutes, of: LimitKey(digest: hash.hash(name))) {
            doubt(.timeZone, of: moment.application, on: moment.host, minutesAhead: minutes)
        }
    }

    /// What a reader is told of: doubts about its own application, or those that it administers.
    func doubts(for credential: Credential) -> [ToldDoubt] {
        let reader = credential.authority
        let administers = reader.mayAdminister && reader.permits("applications", "index")
        let scope =
            administers
            ? scope(reader, "applications") : .applications([credential.application])
        return directory?.doubts.filter { scope.sees($0.doubt.application) } ?? []
    }

    /// Reports a doubt that is new.
    mutating func doubt(
        _ setting: SettingDoubt.Setting, of application: String, on host: String,
        minutesAhead: Int16 = 0
    ) {
        guard let directory, let times = directory.application(application)?.times else { return }
        let doubt = SettingDoubt(
            application: application, host: host, setting: setting, times: times,
            minutesAhead: minutesAhead)
        // More of one turn come again.
        guard doubts.count < MailReport.limit, !doubts.contains(doubt), directory.isNews(doubt)
        else { return }
        doubts.append(doubt)
    }
}
