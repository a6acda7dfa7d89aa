import JSON
import Ledger
import Records

/// The cluster's settings as JSON.
package enum ClusterSettingsJSON {
    static let schema: Schema = .object([
        .required("record_reads", .flag), .optional("notify", .array(.text())),
        .optional("notify_is_default", .flag), .optional("watch_backups", .flag),
    ])

    /// The settings as the directory has them now.
    package static func response(_ state: GatewayState) -> Response {
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.member("record_reads", state.recordsReads, to: &body)
        if state.logRules >= .v6, let directory = state.directory {
            object.member("notify", FindingAudience(directory).recipients, to: &body)
            object.member("notify_is_default", directory.findings.notify == nil, to: &body)
            object.member("watch_backups", directory.backups.isWatched, to: &body)
        }
        object.close(to: &body)
        return .json(body)
    }
}
