package import Bytes

/// A host whose events speak against a setting of its application.
package struct SettingWarning: Equatable, Sendable {
    /// The setting that is probably wrong. The number is stored in the log.
    package enum Setting: UInt8, Sendable {
        /// A date cannot be read in this order, or none is chosen and a date fits several.
        case dateOrder = 1
        /// Events are a whole number of half hours away from their recording.
        case timeZone = 2

        package var slug: String {
            switch self {
            case .dateOrder: "date_order"
            case .timeZone: "time_zone"
            }
        }
    }

    package let application: String
    package let host: String
    package let setting: Setting
    /// The settings with which the events were read. The warning is void once they change.
    package let times: TimeConventions
    /// How far the times of events are ahead of their recording; 0 for the order of dates.
    package let minutesAhead: Int16

    package init(
        application: String, host: String, setting: Setting, times: TimeConventions,
        minutesAhead: Int16 = 0
    ) {
        self.application = application
        self.host = host
        self.setting = setting
        self.times = times
        self.minutesAhead = minutesAhead
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let place = cursor.offset
        guard let setting = Setting(rawValue: try cursor.integer(bytes)) else {
            throw ByteDefect(offset: place)
        }
        self.setting = setting
        application = try cursor.text(bytes)
        host = try cursor.text(bytes)
        guard host.utf8.count <= Limits.shortStringBytes else { throw ByteDefect(offset: place) }
        times = try TimeConventions(&cursor, bytes)
        minutesAhead = try cursor.integer(bytes)
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(setting.rawValue)
        bytes.append(counted: application)
        bytes.append(counted: host)
        times.append(to: &bytes)
        bytes.append(littleEndian: minutesAhead)
    }

    // MARK: For people

    /// The warning, as a sentence without its full stop.
    package var message: String {
        switch setting {
        case .dateOrder:
            guard let order = times.dateOrder else {
                return "host \(host) sends \(application) past or future dates that fit several "
                    + "orders, and none is chosen: they are read month first where possible"
            }
            return "host \(host) sends \(application) dates that cannot be "
                + "\(order.slug): they are read as \(otherOrder.slug)"
        case .timeZone:
            let minutes = minutesAhead.magnitude
            let distance = "\(minutes / 60):\(minutes % 60 < 10 ? "0" : "")\(minutes % 60) h"
            let zone = times.timeZone == "UTC" ? "not set" : "not \(times.timeZone)"
            return "events that host \(host) sends \(application) are \(distance) "
                + "\(minutesAhead > 0 ? "ahead of" : "behind") their recording: "
                + "its time zone is probably \(zone)"
        }
    }

    /// The command that corrects the setting.
    package var command: String {
        let flag =
            switch setting {
            case .dateOrder: "--date-order \(times.dateOrder == nil ? "ORDER" : otherOrder.slug)"
            case .timeZone: "--time-zone ZONE"
            }
        return "daybook application update \(application) \(flag)"
    }

    /// The date order with day and month swapped.
    private var otherOrder: TimeConventions.DateOrder {
        times.dateOrder == .dayFirst ? .monthFirst : .dayFirst
    }
}
