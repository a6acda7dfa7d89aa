package import Bytes

/// The scope of a token or role: the applications whose events its permissions cover.
package enum Reach: UInt8, CaseIterable, Sendable {
    /// Those of all applications, as before `LogRules.v3`.
    case all = 0
    /// Those of its own application.
    case own = 1

    package var slug: String {
        switch self {
        case .all: "all"
        case .own: "own"
        }
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let value = try cursor.integer(bytes, as: UInt8.self)
        guard let reach = Reach(rawValue: value) else {
            throw ByteDefect(offset: cursor.offset - 1)
        }
        self = reach
    }
}
