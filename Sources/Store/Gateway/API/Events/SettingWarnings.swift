import Crypto
import Ledger
package import PeerWire
package import Records

/// Notices events that suggest a wrong time zone or date order in their application's settings.
///
/// A warning is reported to the leader, and comes back to every gateway with the directory.
///
/// The gateway itself sees only its own posts, and may restart. A report names the settings that it
/// used, and is void if they have changed.
package struct SettingWarnings {
    /// Not reported yet.
    private var pending: [SettingWarning] = []
    private var hostRuns: HostRuns

    init(seed: UInt64) { hostRuns = HostRuns(seed: seed) }

    /// The new warnings since the last call.
    package mutating func takeReports() -> [MailReport] {
        defer { pending.removeAll() }
        return pending.map { .doubt($0) }
    }

    /// The warnings about the reader's own application, or about those that it administers.
    func reported(to credential: Credential, _ state: GatewayState) -> [ReportedWarning] {
        let reader: Authority = credential.authority
        let administers: Bool = reader.mayAdminister && reader.permits("applications", "index")
        let scope: DirectoryScope =
            administers
            ? DirectoryScope(of: reader, "applications", state)
            : .applications([credential.application])
        return state.directory?.doubts.filter { scope.sees($0.doubt.application) } ?? []
    }

    /// Warns if a valid event has a date that contradicts the application's order, or had to be guessed.
    mutating func checkDateOrder(
        of event: EventParsing, _ set: ParameterSet, _ application: String, _ state: GatewayState
    ) {
        // A post that expects an impossible revision is a probe, and is never recorded.
        guard event.doubtsDateOrder, event.faults.isEmpty, (event.expected ?? .zero) < .greatest
        else { return }
        let host = String(decoding: set.text[event.parameters.hostName], as: UTF8.self)
        warn(about: .dateOrder, of: application, on: host, state)
    }

    /// The time that `note` needs once the event is recorded; nil if it says nothing about the time
    /// zone.
    func hostMoment(
        of event: EventParsing, _ set: ParameterSet, _ application: String, at now: Timestamp
    ) -> HostMoment? {
        let parameters: EventParameters = event.parameters
        let text: ArraySlice<UInt8> = set.text[parameters.stopTime ?? parameters.startTime]
        guard text.contains(UInt8(ascii: ":")) else { return nil }
        let time: Timestamp =
            parameters.stopTime == nil ? parameters.startedAt : parameters.stoppedAt
        let isFar: Bool = !event.namesZone && HostRuns.minutesAhead(of: time, at: now) != 0
        guard isFar || hostRuns.isUsed else { return nil }
        return HostMoment(
            application: application,
            host: String(decoding: set.text[parameters.hostName], as: UTF8.self),
            time: event.namesZone ? nil : time)
    }

    /// Compares a new event's time with the time of its recording. It takes the whole core because a
    /// class that owns one would have to copy the state to pass both parts, for every event.
    package static func note(_ receipt: Receipt, of event: EventPlan, in core: inout GatewayCore) {
        guard let moment = event.hostMoment, receipt.verdict == .appended,
            receipt.revision == Revision(1)
        else { return }
        core.features.warnings.note(moment, recordedAt: receipt.recordedAt, core.state)
    }

    private mutating func note(_ moment: HostMoment, recordedAt: Timestamp, _ state: GatewayState) {
        let minutes: Int16 = moment.time.map { HostRuns.minutesAhead(of: $0, at: recordedAt) } ?? 0
        let name: [UInt8] = Array("\(moment.application)/\(moment.host)".utf8)
        guard hostRuns.note(minutes, of: LimitKey(digest: state.hash.hash(name))) else { return }
        warn(
            about: .timeZone, of: moment.application, on: moment.host, minutesAhead: minutes, state)
    }

    private mutating func warn(
        about setting: SettingWarning.Setting, of application: String, on host: String,
        minutesAhead: Int16 = 0, _ state: GatewayState
    ) {
        guard let times = state.directory?.application(application)?.times else { return }
        let warning = SettingWarning(
            application: application, host: host, setting: setting, times: times,
            minutesAhead: minutesAhead)
        // A warning beyond the limit is dropped: the host's next event raises it again.
        guard pending.count < MailReport.limit, !pending.contains(warning),
            state.directory?.isNews(warning) == true
        else { return }
        pending.append(warning)
    }
}

/// When and where an event happened, kept until its receipt says whether it is new.
struct HostMoment: Sendable {
    let application: String
    let host: String
    /// The event's latest time, since it is posted then or soon after; nil if that has an offset.
    let time: Timestamp?
}
