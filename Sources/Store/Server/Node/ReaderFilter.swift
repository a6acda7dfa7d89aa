import Gateway
import Ledger
import Linux
import Records
import Times

/// Parses the conditions of sinks and subscriptions for a node, as gateways do.
enum ReaderFilter {
    /// Read when a compaction first needs it.
    private static let zones: TimeZones =
        (try? ZoneDatabase.read(ZoneDatabase.machinePath))?.zones ?? .utc

    static func revisions(of row: SubscriptionRow, _ directory: Directory) -> EventFilter? {
        SubscriptionFilter.revisions(of: row, directory, zones: zones)
    }
}
