import Bytes
import Records
import RevisionTables
import SegmentLog

/// A part of a file that is not what was written there.
package struct Damage: Equatable, Sendable {
    /// Offsets in the file; empty where something is missing rather than wrong.
    package let range: Range<Int>
    /// Why, for people.
    package let reason: String

    package init(_ range: Range<Int>, _ reason: String) {
        self.range = range
        self.reason = reason
    }

    init(_ range: Range<Int>, _ defect: LogDefect) { self.init(range, defect.text) }

    /// Joins neighbours that have the same reason. `ranges` rise.
    static func joining(_ ranges: [Range<Int>], _ reason: String) -> [Damage] {
        var joined: [Range<Int>] = []
        for range in ranges {
            if let last = joined.last, last.upperBound == range.lowerBound {
                joined[joined.count - 1] = last.lowerBound..<range.upperBound
            } else {
                joined.append(range)
            }
        }
        return joined.map { Damage($0, reason) }
    }
}

extension TableDefect {
    var text: String {
        switch self {
        case .unreadable(let error): "cannot be read: \(error.operation), errno \(error.code)"
        case .byteCount(let found, let expected):
            "\(Counted.text(found, "byte")) instead of \(expected)"
        case .header: "the header is not whole"
        case .name: "belongs to another table than its name says"
        case .seed: "its keys are hashed by another seed"
        case .filter: "the filter's checksum is wrong"
        case .fences: "the fences' checksum is wrong"
        case .block(let number): "the checksum of block \(number) is wrong"
        case .order: "rows do not rise"
        }
    }
}
