/// How an application writes times that leave something open.
package struct TimeConventions: Equatable, Sendable {
    /// The order of the fields in a numeric date. The number is stored in the log.
    package enum DateOrder: UInt8, CaseIterable, Sendable {
        case monthFirst = 0
        case dayFirst = 1
        case yearFirst = 2

        /// The spelling in commands and requests.
        package var slug: String {
            switch self {
            case .monthFirst: "mdy"
            case .dayFirst: "dmy"
            case .yearFirst: "ymd"
            }
        }
    }

    /// nil until somebody chooses one. Before `LogRules.v9` there always is one.
    package var dateOrder: DateOrder? = .monthFirst
    /// That of times without one, by its name in the system's tz database.
    package var timeZone = "UTC"

    package init() {}
}
