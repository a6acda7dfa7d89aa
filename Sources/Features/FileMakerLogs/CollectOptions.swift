package import Bytes
package import Records
package import Times

/// The user's settings for reading the logs and turning them into events.
package struct CollectOptions: Sendable {
    package static let standardFile: String = "FileMaker Server"
    /// "Record is missing", which ends loops over records, and "No records match the request".
    package static let standardIgnoredCodes: [Int] = [101, 401]

    /// The server's zone, if it was stated.
    package var zone: ZoneRules?
    /// Without `zone`, the first of these that agrees with the log's offsets is used.
    package var likelyZones: [ZoneRules] = []
    package var dateOrder: TimeConventions.DateOrder?
    /// Codes of a last step that do not fail a run.
    package var ignoredCodes: [Int] = standardIgnoredCodes
    package var defaultFile: String = standardFile
    package var application: String?
    /// The encoding of text that is not UTF-8, where no byte order mark names it.
    package var encoding: TextEncoding?

    package init() {}
}
