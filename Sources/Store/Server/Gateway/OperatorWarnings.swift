import Gateway
import Ledger
import Linux
import PeerWire
import Records
import Times

extension ZoneDatabase {
    /// Reads the zones, and logs what is wrong with the database.
    static func read(_ path: String, _ log: ServerLog) -> TimeZones {
        do throws(SystemError) {
            let (zones, damaged) = try read(path)
            if !damaged.isEmpty {
                log.write(
                    .warning, "cannot read time zones",
                    [("path", path), ("zones", damaged.sorted().joined(separator: ","))])
            }
            if zones.count == 1 { tellAbsence("\(path) holds no zone", log) }
            return zones
        } catch {
            tellAbsence("\(error)", log)
            return .utc
        }
    }

    private static func tellAbsence(_ reason: String, _ log: ServerLog) {
        log.write(.warning, "has no tz database: knows UTC alone", [("why", reason)])
    }
}

/// Logs what an operator should know of certificates, time zones and settings, each thing once.
final class OperatorWarnings: BackgroundWork {
    private var certificates: CertificateWatch = .init()
    /// The directory's version at the last check.
    private var version: UInt64?
    /// Applications with their unknown zones.
    private var loggedZones: Set<String> = []
    /// The notification of the newest doubt about a setting.
    private var loggedDoubt: UInt64 = 0
    /// The oldest pending erasure, and since when it is that. Nodes do not say.
    private(set) var erasure: (index: LogIndex, since: Timestamp)?

    func sweep(_ loop: GatewayServer, now: Instant) {
        if loop.place == 0 {
            certificates.look(
                at: loop.ownCertificates, now: now, wall: GatewayServer.wall, loop.log)
        }
        if let leader = loop.leaderStatus {
            let isPending = leader.storage.compaction.pendingErasures > 0
            let oldest = isPending ? leader.retention?.oldestErasure ?? .zero : nil
            if oldest != erasure?.index { erasure = oldest.map { ($0, GatewayServer.wall) } }
        }
        guard loop.core.state.directory?.version != version else { return }
        version = loop.core.state.directory?.version
        for (application, zone) in ApplicationTimes.withoutZone(loop.core.state)
        where loggedZones.insert("\(application) \(zone)").inserted {
            loop.log.write(
                .warning,
                "does not know an application's time zone: refuses times without an offset",
                [("application", application), ("zone", zone)])
        }
        for told in loop.core.state.directory?.doubts ?? []
        where loop.place == 0 && told.notification > loggedDoubt {
            loggedDoubt = told.notification
            loop.log.write(
                .warning, "a setting is probably wrong",
                [
                    // Without the host's name: no erasure reaches this log.
                    ("application", told.doubt.application), ("setting", told.doubt.setting.slug),
                    ("notification", "\(told.notification)"), ("run", told.doubt.command),
                ])
        }
    }
}
