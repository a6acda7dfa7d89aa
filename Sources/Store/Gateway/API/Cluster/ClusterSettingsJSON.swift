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
        var object: JSONObject = ["record_reads": state.recordsReads]
        if let directory = state.directory {
            object += [
                "notify": FindingAudience(directory).recipients,
                "notify_is_default": directory.findings.notify == nil,
                "watch_backups": directory.backups.isWatched,
            ]
        }
        return .json(object)
    }
}
