import Bytes
import CommandLine

/// What flags state about a file's times. Only that corrects the moments of rows that are already there.
struct StatedTimes {
    static let zoneFlag: Flag = .value(
        "time-zone", "ZONE", "zone of times without an offset (default: the application's)",
        variable: "DAYBOOK_APPEND_TIME_ZONE")

    private(set) var zone: String?
    private var hasOrder: Bool = false

    init() {}

    init(_ arguments: Arguments) {
        zone = arguments.value("time-zone")
        hasOrder = arguments.value("date-order") != nil
    }

    /// The parameters of a bulk post.
    var query: [String] {
        guard let zone else { return hasOrder ? ["correct=date_order"] : [] }
        return [
            "time_zone=\(PercentEncoding.encode(zone))",
            "correct=\(hasOrder ? "both" : "time_zone")",
        ]
    }

    /// Throws unless the gateway knows the zone, and would read times in it.
    func requireZone(_ preview: EventPreview) throws {
        guard zone != nil else { return }
        do {
            _ = try preview.results(of: [], dateOrder: nil)
        } catch let refused as EventPreview.Refused {
            throw refused.failure
        }
    }
}
