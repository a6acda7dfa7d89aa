/// How an application writes times that leave something open.
package struct TimeConventions: Equatable, Sendable {
    /// What comes first in a date of numbers alone. The number is the log's.
    package enum DateOrder: UInt8, CaseIterable, Sendable {
        case monthFirst = 0
        case dayFirst = 1
        case yearFirst = 2

        /// As people write it in commands and requests.
        package var slug: String {
            switch self {
            case .monthFirst: "mdy"
            case .dayFirst: "dmy"
            case .yearFirst: "ymd"
            }
        }
    }

    package var dateOrder = DateOrder.monthFirst
    /// That of times without one, by its name in the system's tz database.
    package var timeZone = "UTC"

    package init() {}
}
